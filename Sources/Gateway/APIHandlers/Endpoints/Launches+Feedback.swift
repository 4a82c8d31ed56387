import APIRequests
import Feedback
import LaunchModel
import Operations
import REST

extension Launches {
    private static let since = Parameter.parsed("since", "How far back, up to a day.", example: "15m", Parameters.span)
    private static let metrics = Parameter.texts("metric", "Only these metrics.")
    private static let points = Parameter.integer("points", "About this many points a series.", 1...1_000).or(120)
    private static let subject = Parameter.text("name", "An assembly, a component or an instance.", example: "shop.web")

    var feedbackRoutes: [Route] {
        [
            .json(
                .get, "/v2/assemblies/{name}/feedback", "Shows each component's metrics over time.",
                parameters: [Parameters.name, Self.since, Self.metrics, Self.points], handler: feedback),
            .json(
                .get, "/v2/top", "Shows what instances and nodes use.", parameters: [Self.subject, Self.since],
                handler: top),
        ]
    }

    /// Asks the agents that have or had instances of an assembly.
    func recording(of viewed: AssemblySnapshot, subjects: Set<String>, metrics: Set<String> = [], last span: Int64)
        async
        -> Recording
    {
        let places = viewed.snapshot.places(of: viewed.assembly.name)
        let ingressNodes = viewed.assembly.specification.routes.isEmpty ? [:] : viewed.snapshot.inventory.ingressAgents
        let recording = await Recording(
            asking: places.liveAgents.merging(ingressNodes) { own, _ in own }, doors: Set(ingressNodes.keys),
            as: client,
            subjects: subjects, metrics: metrics, lastMilliseconds: span)
        return viewed.snapshot.inventory.checked(recording).keeping { _, sample in sample.token > viewed.assembly.launch
        }
    }

    private func feedback(_ call: Call) async throws -> Encoded<FeedbackSeries> {
        let viewed = try await assemblySnapshot(call)
        let (span, metrics, points) = (call[Self.since] ?? 900_000, call[Self.metrics], call[Self.points])
        let name = viewed.assembly.name
        return try await graphs.answer(to: "\(name) \(viewed.version) \(span) \(points) \(metrics)") {
            let now = Timestamp.now
            let recording = await self.recording(of: viewed, subjects: [name], metrics: Set(metrics), last: span)
            var series = FeedbackSeries(
                recording.frames.flatMap(\.value), until: now, spanMilliseconds: span, points: points)
            series.gaps = recording.gaps
            return try Encoded(series)
        }
    }

    private func top(_ call: Call) async throws -> TopLines {
        let span = call[Self.since] ?? Recording.freshMilliseconds
        let recording: Recording
        if let subject = call[Self.subject] {
            let viewed = try await grant(.viewer, on: String(subject.prefix { $0 != "." }), to: call.caller)
                .assemblySnapshot()
            try await explaining { try viewed.assembly.requireSubject(subject) }
            recording = try await recordings.answer(to: "\(subject) \(viewed.version) \(span)") {
                await self.recording(of: viewed, subjects: [subject], last: span)
            }
        } else {
            let (snapshot, scope) = (try await snapshot(), call.caller.scope)
            recording = try await recordings.answer(to: "\(span)") {
                let all = await Recording(
                    asking: snapshot.inventory.liveAgents, doors: Set(snapshot.inventory.ingressAgents.keys),
                    as: self.client, subjects: [], lastMilliseconds: span)
                return snapshot.inventory.checked(all)
            }.keeping { name, sample in
                name == Sample.node
                    || scope.includes(snapshot.owner(of: String(name.prefix { $0 != "." }), at: sample.token))
            }
        }
        return TopLines(items: call[Self.since] == nil ? recording.newest : recording.lines, gaps: recording.gaps)
    }
}

extension Inventory {
    /// The addresses of the live nodes' agents, by node.
    fileprivate var liveAgents: [String: String] {
        nodes.filter { presences[$0.key] != nil }.mapValues(\.value.agentAddress)
    }

    fileprivate var ingressAgents: [String: String] { liveAgents.filter { nodes[$0.key]?.value.isDoor == true } }
}
