import AssemblySources
import LaunchModel
import Operations

/// One assembly of a ``ClusterSnapshot``, as people may see it. All results are redacted; `assembly` is not.
public struct AssemblySnapshot: Sendable {
    public let snapshot: ClusterSnapshot
    public let assembly: Assembly
    public let entry: ClusterSnapshot.Entry

    /// Returns nil if the snapshot has no readable specification of that name.
    public init?(_ name: String, in snapshot: ClusterSnapshot) {
        guard let entry = snapshot.entries[name], let assembly = Assembly(name, in: snapshot.inventory) else {
            return nil
        }
        self.snapshot = snapshot
        self.assembly = assembly
        self.entry = entry
    }

    /// `LAUNCH.REVISION`, for If-Match.
    public var version: String { "\(assembly.launch).\(assembly.specification.revisionNumber)" }
    public var redaction: Redaction { snapshot.redaction(of: assembly.name) }
    var survey: Survey { snapshot.memo.value { Survey(snapshot.inventory) } }

    /// Returns the newest events with their sequence numbers, the oldest first.
    public func events(last count: Int = .max) -> [(sequence: Int, event: AssemblyEvent)] {
        let redaction = redaction
        return (snapshot.inventory.events[assembly.name] ?? [:]).sorted { $0.key < $1.key }.suffix(count).map {
            ($0.key, redaction.hide($0.value))
        }
    }

    /// Returns the revisions, the oldest first.
    public func history() throws -> [History.Entry] {
        try entry.revisionsMemo.value { try redaction.hide(in: snapshot.inventory.history(of: assembly).entries) }
    }

    /// Returns the findings of `megam why`, without trying any port.
    public func explanation() throws -> Explanation { try redaction.hide(in: survey.explanation(of: assembly)) }

    /// Returns the assembly with its instances, and without the outputs of its template.
    public func detail() throws -> AssemblyDetail {
        try entry.memo.value {
            var detail = AssemblyDetail(assembly, snapshot.inventory)
            detail.organisation = snapshot.organisation(of: assembly.name)
            // Viewers get this answer too. The list of settings has the command, for those who may run one.
            detail.specification.settings?.drill?.command = nil
            detail.rollbackTo = snapshot.inventory.history(of: assembly).rollbackTarget
            detail.canCancel = assembly.canCancelUpdate ? true : nil
            let events = (snapshot.inventory.events[assembly.name] ?? [:]).sorted { $0.key < $1.key }.map(\.value)
            let byInstance = Dictionary(grouping: events, by: \.instance)
            for (index, place) in detail.instances.enumerated() {
                detail.instances[index].placement = placement(of: place, events: byInstance[place.instance] ?? [])
            }
            return try redaction.hide(in: detail)
        }
    }

    /// The engine stores no reason for a choice, so this names the move that brought the instance, and the rules.
    private func placement(of place: AssemblyDetail.Instance, events: [AssemblyEvent]) -> String {
        let record = assembly.record
        guard let node = place.node else {
            return record?.hindrances?["\(place.instance)"] ?? record?.reason ?? "no node is chosen for it yet"
        }
        let slot = Slot(instance: place.instance, node: node)
        guard let component = snapshot.inventory.assignments[slot]?.value.component else {
            return "it is taken off \(node), and is ending"
        }
        var reasons: [String] = []
        let arrival = events.lazy.filter { $0.node == node }.compactMap(\.typed.cause).last(where: \.isArrival)
        if let arrival, arrival.kind != .assigned { reasons.append(arrival.fact) }
        if component.hasVolumes { reasons.append("its volumes are on \(node)") }
        let labels = component.requirements.labels.sorted { $0.key < $1.key }.map { "label \($0.key)=\($0.value)" }
        if component.requirements.machine != nil { reasons.append("\(node) is its own machine") }
        let needs = [component.requirements.zone.map { "zone \($0)" }].compactMap(\.self) + labels
        if !needs.isEmpty { reasons.append("it needs \(needs.joined(separator: ", "))") }
        for policy in assembly.specification.policies ?? [] where policy.components.contains(component.name) {
            guard let rule = policy.place else { continue }
            let components = policy.components.joined(separator: ", ")
            reasons.append("policy \(policy.name) keeps \(components) \(rule.kind) by \(rule.by)")
        }
        guard reasons.isEmpty else { return reasons.joined(separator: "; ") }
        return snapshot.inventory.nodes.count == 1
            ? "\(node) is the only node"
            : "nothing ties it to \(node); the engine prefers nodes with few instances of \(component.name), then low load"
    }
}
