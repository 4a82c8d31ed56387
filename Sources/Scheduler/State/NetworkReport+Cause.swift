import LaunchModel

extension NetworkReport {
    /// Returns what keeps a node from reaching the other live ones through the private network. A worker has written the report.
    package func cause(on node: String, isAlive: (String) -> Bool) -> Cause? {
        guard settings.privateNetwork != .off, isAlive(node) else { return nil }
        if let problem = tunnelProblem ?? filterProblem {
            return .networkFault(node: node, detail: problem.printable(limit: 300))
        }
        let others = (silent ?? []).prefix(Self.longestList).filter(isAlive)
        return others.isEmpty ? nil : .noHandshake(node: node, names: others)
    }
}

extension AddressReport {
    /// Returns what keeps a node from the undeclared ports of some other nodes' containers. A worker has written the report.
    package func cause(on node: String, towards isMeant: (String) -> Bool) -> Cause? {
        if let problem { return .containerPathFault(node: node, detail: problem.printable(limit: 300)) }
        let others = (silent ?? []).prefix(Self.longestList).filter(isMeant)
        return others.isEmpty ? nil : .noContainerPath(node: node, names: others)
    }
}
