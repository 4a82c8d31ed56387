import AssemblySources
import Deployments
import LaunchModel
import Operations

/// The first page of a cluster: the things that need a person, then the present state, then recent history.
public struct Overview: Codable, Sendable {
    public struct Counts: Codable, Hashable, Sendable {
        public var assemblies, troubled, instances, running, completed, nodes, nodesUp: Int
    }

    /// An assembly. In JSON, `tone` and `latest` stand beside the summary's own fields.
    public struct Row: Hashable, Sendable {
        public enum Tone: String, Codable, Sendable, CaseIterable { case good, busy, warn, bad, idle }
        public var summary: AssemblySummary
        public var tone: Tone
        public var latest: TimelineEntry?
    }

    static let mostRecent = 30

    /// The worst first.
    public var problems: [ClusterProblem]
    public var counts: Counts
    public var assemblies: [Row]
    public var nodes: [NodeList.Node]
    /// The newest first.
    public var recent: [TimelineEntry]
    /// nil from release 0.5.
    public var activities: [Activity]?
}

extension Overview.Row: Codable {
    private enum CodingKeys: CodingKey { case tone, latest }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        tone = try fields.decode(Tone.self, forKey: .tone)
        latest = try fields.decodeIfPresent(TimelineEntry.self, forKey: .latest)
        summary = try AssemblySummary(from: decoder)
    }

    public func encode(to encoder: any Encoder) throws {
        try summary.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(tone, forKey: .tone)
        try fields.encodeIfPresent(latest, forKey: .latest)
    }
}

extension ClusterSnapshot {
    /// The nodes, which everybody sees. They name no instance.
    public var nodes: NodeList { memo.value { NodeList(inventory) } }

    /// Returns the overview of a scope. Only assemblies that have changed are looked at again.
    public func overview(of scope: Scope) -> Overview {
        var overview = overviewOfRecords(in: scope)
        overview.activities = activities(in: scope)
        return overview
    }

    private func overviewOfRecords(in scope: Scope) -> Overview {
        memo.value("\(scope)") {
            let listed = names(in: scope).compactMap { name in entries[name]?.memo.value { standing(of: name) } }
            // A trial copy has a row and counts nowhere, because its failure is the result of a drill or a rehearsal.
            let standings = listed.filter { $0.row?.summary.copyOf == nil }
            let (rows, own) = (standings.compactMap(\.row), standings.compactMap(\.trouble))
            let troubles = ClusterProblem.ofCluster(inventory, nodes, withRefusals: scope == .everything) + own
            let counts = Overview.Counts(
                assemblies: standings.count, troubled: own.count, instances: rows.map(\.summary.instances).reduce(0, +),
                running: rows.map(\.summary.running).reduce(0, +),
                completed: rows.compactMap(\.summary.completed).reduce(0, +), nodes: nodes.nodes.count,
                nodesUp: nodes.nodes.count(where: \.up))
            return Overview(
                problems: troubles.filter { $0.severity == .bad } + troubles.filter { $0.severity != .bad },
                counts: counts, assemblies: listed.compactMap(\.row), nodes: nodes.nodes, recent: recent(among: rows))
        }
    }

    private func standing(of name: String) -> (row: Overview.Row?, trouble: ClusterProblem?) {
        guard let viewed = AssemblySnapshot(name, in: self), let findings = try? viewed.explanation().findings,
            var summary = try? viewed.redaction.hide(in: viewed.survey.summary(of: viewed.assembly))
        else { return (nil, ClusterProblem(unreadable: name)) }
        summary.organisation = organisation(of: name)
        let trouble = ClusterProblem(of: viewed.assembly, findings)
        let tone: Overview.Row.Tone =
            switch (trouble?.severity, summary.state?.state, summary.wanted?.state ?? .running) {
            case (.bad, _, _): .bad
            case (.warn, _, _): .warn
            case (_, .running, .running) where summary.state?.rollout == nil: .good
            case (_, .stopped, .stopped): .idle
            default: .busy
            }
        return (Overview.Row(summary: summary, tone: tone, latest: viewed.moments(last: 1).first), trouble)
    }

    /// The newest entries belong to the assemblies that changed last.
    private func recent(among rows: [Overview.Row]) -> [TimelineEntry] {
        func newest(_ moments: [TimelineEntry]) -> [TimelineEntry] {
            Array(moments.sorted { $0.id > $1.id }.prefix(Overview.mostRecent))
        }
        let assemblySnapshots = newest(rows.compactMap(\.latest)).compactMap { AssemblySnapshot($0.assembly, in: self) }
        return newest(
            assemblySnapshots.flatMap { viewed -> [TimelineEntry] in
                viewed.entry.memo.value("recent") { viewed.moments(last: Overview.mostRecent) }
            })
    }
}
