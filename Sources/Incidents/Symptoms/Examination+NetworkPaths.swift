import LaunchModel
import Scheduler

/// Finds the symptoms of broken network paths. A node has one symptom, however many paths it breaks.
extension Examination {
    private static let joiningUnits: Int64 = 6

    /// Other nodes need this long to report that a node answers again.
    private static let returnMilliseconds: Int64 = 30_000

    /// The nodes must have been examined, because an ingress node's own report says more than a probe.
    mutating func examinePaths() {
        let faults = view.pathFaults()
        for fault in faults where fault.hop == .door {
            add("door/\(fault.node)", Incident.Finding(.doorFailed, fault.node, fault.cause), patience(with: fault))
        }
        for fault in faults where fault.isOfInstance { addSymptom(ofInstance: fault) }
        let ofNodes = faults.filter { $0.hop != .door && !$0.isOfInstance }
        let isOfTunnel = examineTunnel(beside: ofNodes.filter(\.crossesNodes))
        for (node, own) in Dictionary(grouping: ofNodes, by: \.node) {
            func wait(_ fault: PathFault) -> Symptom.Patience {
                isOfTunnel && fault.crossesNodes ? .endless : patience(with: fault)
            }
            guard let first = own.min(by: { wait($0) < wait($1) }) else { continue }
            var finding = Incident.Finding(.wayBroken, node, first.anonymousCause)
            finding.affected = assemblies(affectedBy: own)
            add(Self.subject(ofPathsOn: node), finding, wait(first))
            found[Self.subject(ofPathsOn: node)]?.dependants = Set(finding.affected.map(\.assembly))
        }
    }

    private static func subject(ofPathsOn node: String) -> String { "ways/\(node)" }

    private func patience(with fault: PathFault) -> Symptom.Patience {
        if let maintainedNode, [fault.tester, fault.peer].contains(maintainedNode) { return .planned }
        guard fault.crossesNodes, fault.obstacle == nil,
            let since = fault.peer.flatMap({ view.alive[$0]?.value?.since })
        else { return .brief }
        return (0..<Self.returnMilliseconds).contains(age(of: since)) ? .slow : .brief
    }

    /// A program may need minutes to open its port, and one that crashes has an incident for that.
    private mutating func addSymptom(ofInstance fault: PathFault) {
        guard let name = fault.result.way.instance?.assembly, TrialID(ofAssembly: name) == nil,
            let assembly = view.checkedAssembly(name), let launch = assembly.currentRecord?.launch
        else { return }
        let finding = Incident.Finding(.wayBroken, name, fault.cause, organisation: assembly.organisation)
        add("runs/\(name)/\(launch)", finding, .slow, assembly: name)
    }

    private func assemblies(affectedBy faults: [PathFault]) -> [Incident.Affected] {
        let ofAssemblies = Dictionary(grouping: faults) { $0.result.way.instance?.assembly }
        let ofAll = ofAssemblies[nil] ?? []
        let names = ofAll.isEmpty ? ofAssemblies.keys.compactMap(\.self) : Array(view.assemblies.keys)
        return names.sorted().compactMap { name in
            guard TrialID(ofAssembly: name) == nil, let assembly = view.assemblies[name],
                assembly.wanted?.value?.state == .running,
                let cause = (ofAssemblies[name]?.first ?? ofAll.first { $0.concerns(name, in: view) })?.cause
            else { return nil }
            return Incident.Affected(
                assembly: name, organisation: assembly.organisation, cause: cause, steps: cause.nextSteps)
        }
    }

    /// A broken tunnel also breaks the paths through it, so only the incident that opens first is kept.
    ///
    /// - Returns: whether the tunnel's incident stands for the paths between nodes.
    private mutating func examineTunnel(beside faults: [PathFault]) -> Bool {
        let causes = view.nodes.compactMap { node, stored in
            stored.value?.network.flatMap {
                $0.settings.privateNetwork == .on ? $0.cause(on: node, isAlive: isAlive) : nil
            }
        }
        // Both ends report it, and the node that lacks the most peers is the likeliest to be at fault.
        func weight(_ cause: Cause) -> (Int, String) { (cause.names?.count ?? .max, cause.node ?? "") }
        guard let worst = causes.max(by: { weight($0) < weight($1) }) else { return false }
        let explained = worst.kind == .noHandshake ? faults.first { $0.obstacle != nil } : nil
        let isTold = faults.contains { openFindings[Self.subject(ofPathsOn: $0.node)] != nil }
        // A machine that has just joined may need a minute for its first handshakes.
        let ends: [String] = [worst.node ?? ""] + (worst.names ?? [])
        let isNew =
            worst.kind == .noHandshake && explained == nil
            && ends.contains { view.alive[$0]?.value.map { age(of: $0.since) < Self.joiningUnits * unit } == true }
        add(
            "network", Incident.Finding(.networkBroken, nil, explained?.anonymousCause ?? worst),
            isTold ? .endless : maintainedNode != nil ? .planned : isNew ? .slow : .brief)
        return !isTold
    }
}
