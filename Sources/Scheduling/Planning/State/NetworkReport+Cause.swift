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
