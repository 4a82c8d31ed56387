import LaunchModel
import Operations
import Waiting

extension Session {
    /// With `--wait`, follows a request to its end and throws unless it is done. Without, returns it as it is.
    ///
    /// - Parameter title: the name of the request in messages, if its action does not say enough.
    func follow(_ request: TrackedRequest, _ waiting: WaitOptions, title: String? = nil) async throws -> TrackedRequest
    {
        guard waiting.wait else { return request }
        let title = title ?? request.title
        let wait = RequestWait(session: self, request: request)
        guard let ended = try await within(waiting.waitTimeout, { try await wait.run() }) else {
            let rest = await isRollingBack(request: request.id) ? "the rollback has not ended" : "it goes on"
            throw CommandFailure(
                .timedOut,
                "\(title) was not done within \(Words.duration(waiting.waitTimeout))\(await wait.complaint()); "
                    + "\(rest), and megam requests \(request.id) --wait follows it")
        }
        let reason = ended.value.reason.map { ": \(printable($0))" } ?? ""
        switch ended.value.state {
        case .failed: throw CommandFailure(.assemblyError, "\(title) has failed\(reason)")
        case .superseded: throw CommandFailure(.failed, "\(title) was superseded\(reason)")
        default: progress("\(title) is done\(reason)")
        }
        return ended
    }

    /// Whether a request's update has failed, and the request stays open only until the earlier revision runs again.
    func isRollingBack(request id: String) async -> Bool {
        guard let request = try? await cluster.request(id).value else { return false }
        return Cause.of(request.reason, stored: request.cause)?.first(.goingBack) != nil
    }
}

/// Waits for the end of a request, and shows the events of its assembly meanwhile.
private actor RequestWait {
    let session: Session
    let request: TrackedRequest
    private var lastEvent = 0

    init(session: Session, request: TrackedRequest) {
        self.session = session
        self.request = request
    }

    private var isAboutNode: Bool { request.value.action == .drain }

    func run() async throws -> TrackedRequest {
        if isAboutNode || request.value.state.isFinal { return try await session.cluster.end(of: request) }
        let (cluster, name) = (session.cluster, request.value.subject)
        let ended = try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                let now = try await cluster.progress(of: name)
                await self.show(now)
                try await cluster.followProgress(of: name, launch: now.launch, after: now.position) { progress in
                    await self.show(progress)
                    return false
                }
            }
            group.addTask { [session] in await PreparationProblems.show(of: name, in: session) }
            defer { group.cancelAll() }
            return try await session.cluster.end(of: request)
        }
        // The two watches keep no order between them, so the last events may not have come yet.
        if let rest = try? await cluster.progress(of: name) { show(rest) }
        return ended
    }

    private func show(_ progress: AssemblyProgress) {
        for entry in progress.events where entry.position > request.position && entry.sequence > lastEvent {
            lastEvent = entry.sequence
            session.progress(EventsCommand.line(entry.event))
        }
    }

    /// Says what the request waits for, to be put behind a sentence.
    func complaint() async -> String {
        let state = isAboutNode ? "" : await WaitComplaint(session: session, name: request.value.subject).text
        guard let reason = try? await session.cluster.request(request.id).value.reason, !state.contains(reason) else {
            return state
        }
        return "; \(reason)\(state)"
    }
}

extension TrackedRequest {
    var target: String { value.instance?.description ?? value.subject }

    fileprivate var title: String {
        let nouns: [Request.Action: String] = [.scale: "scaling", .policy: "policy change", .cancel: "rollback"]
        return "the \(nouns[value.action] ?? value.action.rawValue) of \(target)"
    }
}
