import APIRequests
import AgentClient
import AssemblySources
import Foundation
import LaunchModel
import Operations
import REST

/// The routes that only `megam` needs: streams that it can resume at another gateway, and the upload of large files.
extension Launches {
    private static let launch = Parameter.integer("launch", "The assembly's `launch`.", 1...1 << 53).required()
    private static let position = Parameter.integer("after", "The `position` of a change or of progress.", 1...1 << 53)
        .required()

    var commandLineRoutes: [Route] {
        let (progress, name) = ("/v2/assemblies/{name}/progress", Parameters.name)
        return [
            .json(
                .get, progress, "Shows the state and the events, with a position to follow from.", parameters: [name],
                handler: presentProgress),
            .events(
                "\(progress)/stream", "Follows every state and event of one launch.",
                parameters: [name, Self.launch, Self.position],
                of: AssemblyProgress.self, handler: streamProgress
            ).resumable(),
            .events(
                posting: "/v2/logs/stream", "Reads or follows a log, byte for byte.", body: LogOrder.self,
                of: LogUpdate.self, handler: readLog
            )
            .described("A complete stream has the last event `end`. `after` resumes an interrupted one."),
            .json(
                .post, "/v2/bundles", "Passes a piece of packed files on to the agents.", access: .role(.operator),
                body: BundleRelay.Step.self, handler: relay
            ).unaudited().limitingBody(to: 2 * BundleRelay.pieceBytes),
        ]
    }

    /// Makes sure that the agents have an assembly's files, and returns warnings.
    private func relay(_ call: Call, _ step: BundleRelay.Step) async throws -> BundleRelay.Outcome {
        if let (field, text) = step.complaint { throw Problem.invalid(field, text) }
        return try await explaining { try await BundleRelay.perform(step, in: client) }
    }

    private func presentProgress(_ call: Call) async throws -> AssemblyProgress {
        try await read(call[Parameters.name], as: call.caller) { try await $0.progress(of: call[Parameters.name]) }
    }

    /// It reads the store's history, so that a follower misses no state, even of an assembly that is gone by now.
    private func streamProgress(_ call: Call) async throws -> EventFeed {
        let (name, launch) = (call[Parameters.name], Int64(call[Self.launch]))
        let snapshot = try await snapshot()
        let scope = try call.caller.about(snapshot.original(of: name)).scope
        guard scope.includes(snapshot.owner(of: name, at: launch)), Names.complaint(about: name) == nil else {
            let others = call.caller.visibleNames(in: snapshot).filter { $0 != name }
            throw LaunchStore.notFound(name, among: others).problem
        }
        guard let after = Int64(call.lastEventID ?? "\(call[Self.position])"), after <= 1 << 53 else {
            throw Problem.invalid("Last-Event-ID", "must be the id of an event of this stream")
        }
        let (store, position) = (store(as: call.caller), max(launch, after))
        return EventFeed { send in
            try await explaining {
                try await store.followProgress(of: name, launch: launch, after: position) { progress in
                    let shown = try await self.snapshot().shown(progress, of: name, in: scope)
                    try await send(ServerEvent(shown, id: "\(progress.position)"))
                    return false
                }
            }
        }
    }

    private func readLog(_ call: Call, _ order: LogOrder) async throws -> EventFeed {
        guard order.tail ?? 1 > 0 else { throw Problem.invalid("tail", "must be at least 1") }
        let name = String(order.subject.prefix { $0 != "." })
        let viewed = try await grant(.viewer, on: name, to: call.caller).assemblySnapshot()
        let reader = try await explaining {
            try LogReader(
                viewed.assembly, in: viewed.snapshot.places(of: name), as: client, subject: order.subject,
                tail: order.tail,
                after: order.after ?? LogProgress()
            ) { [view] in await view.latest?.places(of: name) ?? Inventory() }
        }
        return EventFeed { [view, launch = viewed.assembly.launch] send in
            try await reader.read(follow: order.follow ?? false, since: order.since) { news in
                guard case .lines(var batch) = news else { return try await send(ServerEvent(news)) }
                guard let snapshot = await view.latest, snapshot.entries[name]?.launch ?? launch == launch else {
                    return
                }
                batch.hideSecrets(snapshot.redaction(of: name))
                try await send(ServerEvent(LogUpdate.lines(batch)))
            }
            // A gateway that stops must not say that the log has ended.
            try Task.checkCancellation()
            try await send(ServerEvent(NoContent(), name: "end"))
        }
    }
}

extension LogUpdate: CustomSchema {
    public static var schema: JSONSchema { .of(Document.self) }
    public static var placeholder: Self { .notice("") }
}

extension LogBatch {
    /// A line without a secret keeps its bytes, which need not be UTF-8.
    fileprivate mutating func hideSecrets(_ redaction: Redaction) {
        for index in lines.indices where !redaction.isEmpty {
            let text = String(decoding: lines[index].text, as: UTF8.self)
            let hidden = lines[index].unfinished == true ? redaction.hideUnfinished(text) : redaction.hide(text)
            if hidden != text { lines[index].text = Data(hidden.utf8) }
        }
    }
}

extension ClusterSnapshot {
    /// Each event is checked by itself, because a position may belong to another organisation's launch of the name.
    fileprivate func shown(_ progress: AssemblyProgress, of name: String, in scope: Scope) -> AssemblyProgress {
        var shown = progress
        shown.events.removeAll { !scope.includes(owner(of: name, at: $0.position)) }
        for (index, entry) in shown.events.enumerated() {
            shown.events[index].event = hide(entry.event, of: name, at: entry.position)
        }
        shown.record = progress.record.map { hide($0, of: name, at: progress.launch) }
        return shown
    }
}
