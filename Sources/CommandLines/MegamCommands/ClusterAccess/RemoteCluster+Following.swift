import APIRequests
import EventStream
import GatewayClient
import LaunchModel
import Operations
import Waiting

/// The client keeps the position of each stream, so that any gateway can go on with it.
extension RemoteCluster {
    private var longestWait: String { "\(GatewayClient.longestWaitSeconds)" }

    func end(of request: TrackedRequest) async throws -> TrackedRequest {
        if request.value.state.isFinal { return request }
        return try await persisting {
            let now: TrackedRequest = try await gateway.get(["requests", request.id], query: ["wait": longestWait])
            return now.value.state.isFinal ? now : nil
        }
    }

    func progress(of name: String) async throws -> AssemblyProgress {
        try await gateway.get(["assemblies", name, "progress"])
    }

    func followProgress(
        of name: String, launch: Int64, after position: Int64, until isDone: (AssemblyProgress) async throws -> Bool
    ) async throws {
        var position = position
        try await untilFinished {
            let query = ["launch": "\(launch)", "after": "\(position)"]
            try await gateway.events(["assemblies", name, "progress", "stream"], query: query) { _, json in
                let progress: AssemblyProgress = try gateway.decode(json)
                position = progress.position
                if try await isDone(progress) || progress.isGone { throw Finished() }
            }
        }
    }

    func events(of name: String?, from position: EventPosition?) async throws -> EventPage {
        try await gateway.get(["events"], query: ["assembly": name, "from": position?.description ?? "now"])
    }

    func nextEvents(of name: String?, from position: EventPosition) async throws -> EventPage {
        try await persisting {
            try await gateway.get(["events"], query: ["assembly": name, "from": "\(position)", "wait": longestWait])
                as EventPage
        }
    }

    func logs(
        of subject: String, tail: Int64?, since: Timestamp?, follow: Bool, connectTimeout: Duration,
        receive: @escaping LogReader.Receiver
    ) async throws {
        var progress = LogProgress()
        var hasBegun: Bool { progress.launch != nil }
        var hasAdvanced = false
        // Without `follow`, a broken stream is taken up again, but a gateway that stays away is an error.
        try await untilFinished(while: follow ? hasBegun : hasAdvanced) {
            hasAdvanced = false
            do {
                var body = LogOrder(subject: subject, tail: tail, follow: follow, after: progress)
                body.since = since
                try await gateway.events(["logs", "stream"], body: body) { name, json in
                    if name == "end" { throw Finished() }
                    let news: LogUpdate = try gateway.decode(json)
                    try await receive(news)
                    progress.add(news)
                    hasAdvanced = true
                }
            } catch let error where error.isNotFound && follow && hasBegun {
                // The assembly has gone while the gateway was unreachable.
                throw Finished()
            }
        }
    }

    func feedback(of subject: String?, lastMilliseconds: Int64, isRepeated: Bool) async throws -> Recording {
        let start = ContinuousClock.now
        do {
            let top: TopLines = try await persisting(while: isRepeated) {
                let since = lastMilliseconds + (isRepeated ? start.duration(to: .now).milliseconds : 0)
                return try await gateway.get(["top"], query: ["name": subject, "since": "\(since)ms"]) as TopLines
            }
            return try Recording(lines: top.items, gaps: top.gaps)
        } catch let error where error.isNotFound && isRepeated { return Recording() }
    }

    /// Leaves a stream that has told all. Any other end of a stream means that its gateway has gone.
    private struct Finished: Error {}

    private func untilFinished(while mayWait: @autoclosure () -> Bool = true, _ stream: () async throws -> Void)
        async throws
    {
        let _: Finished = try await persisting(while: mayWait()) {
            do { try await stream() } catch let end as Finished { return end }
            if mayWait() { return nil }
            throw OperationError(.refused, "\(gateway.address) has sent an empty stream; is it a megam-gateway?")
        }
    }

    /// Repeats a call until it has a result, through outages.
    func persisting<Value>(while mayWait: @autoclosure () -> Bool = true, _ call: () async throws -> Value?)
        async throws -> Value
    {
        var lastComplaint: String?
        return try await pollForValue(every: .milliseconds(250)) {
            do { return try await call() } catch let error as GatewayError {
                guard error.isOutage, mayWait() else { throw error }
                if error.description != lastComplaint { tell("\(error); waiting for it") }
                lastComplaint = error.description
            }
            return nil
        }
    }
}
