import Containers
import FairShares
import LaunchModel
import LocalNode

/// Runs a node's builds, two of an organisation at a time, and keeps each result until its caller has asked again.
///
/// A build does not depend on its caller's connection, so `megam` or a gateway may go away meanwhile. A restart of gulpd
/// forgets it, and the next order starts it again from the engine's cache.
actor BuildQueue {
    typealias Build = @Sendable (BuildOrder, BuildLog) async throws -> BuiltImage

    private struct Job {
        let log = BuildLog()
        var task: Task<Void, Never>?
        var result: BuildOrder.Answer?
        var lastUse = ContinuousClock.now
        /// The number of the log's lines that some answer has had; nil before the first answer.
        var answeredLines: Int?

        /// The first answer waits for no lines, so a quick build takes one call, as clients of release 0.3 may expect.
        var newLines: Int { answeredLines.map { log.count - $0 } ?? 0 }
    }

    private static let longestBuild = Duration.seconds(3_600)

    private let build: Build
    private var jobs: [BuildOrder: Job] = [:]
    private let unfinished = Shares(each: 32, assured: 4)
    /// Builds are heavy, so no organisation is assured of a turn while four run.
    private let turns = Shares(each: 2, assured: 0)
    private let freedTurns = StateChanges()

    init(build: @escaping Build) { self.build = build }

    /// Starts the build unless it is known, and waits a few seconds for its end or for new lines of its log.
    func answer(_ call: BuildOrder) async -> BuildOrder.Answer {
        let order = call.identity
        // A failure that nobody fetched must not answer a later attempt, nor may an image whose base can be newer by now.
        jobs = jobs.filter { order, job in
            let seconds = job.result?.failure != nil ? 30 : order.pullsBases ? 90 : 600
            return job.result == nil || ContinuousClock.now - job.lastUse < .seconds(seconds)
        }
        var answer = BuildOrder.Answer()
        if call.isCollected == true {
            if jobs[order]?.result != nil { jobs[order] = nil }
            return answer
        }
        if call.isCancelled == true {
            let job = jobs.removeValue(forKey: order)
            job?.task?.cancel()
            job?.log.changes.signal()
            return answer
        }
        if jobs[order] == nil {
            guard let slot = unfinished.take(for: order.shareholder) else {
                answer.failure = "too many builds of your organisation wait there; try again later"
                return answer
            }
            var job = Job()
            let log = job.log
            job.task = Task {
                await run(order, log: log)
                slot.hold()
            }
            jobs[order] = job
        }
        if let seen = call.seenLines, let attempt = jobs[order]?.log.attempt {
            jobs[order]?.answeredLines = max(0, seen[attempt] ?? 0)
        }
        await waitForNews(of: order)
        guard let job = jobs[order] else { return answer }
        // A caller without `seenLines` gets the last log lines in an answer of their own, before the result. The reply to a
        // successful launch has no field for a log, so they would be lost otherwise.
        let takesAllLines = call.seenLines != nil
        if let result = job.result, takesAllLines || job.newLines == 0 || result.needsMetadata == true {
            answer = result
        }
        let output = call.seenLines.map { job.log.output(fromLine: $0[job.log.attempt] ?? 0) } ?? job.log.output
        answer.log = job.log.lines
        answer.output = output
        jobs[order]?.answeredLines = output.offset + output.lines.count
        if answer.failure == nil { jobs[order]?.lastUse = .now } else { jobs[order] = nil }
        return answer
    }

    private func waitForNews(of order: BuildOrder) async {
        guard let changes = jobs[order]?.log.changes else { return }
        let longest = Duration.milliseconds(BuildOrder.longestWaitMilliseconds)
        // With each call the caller has the context checked or sent again, so a large one is answered less often.
        let shortest = Duration.seconds(1 + min(max(0, order.recipe.context.bytes) >> 22, 60))
        let hasMany = try? await changes.wait(atMost: min(shortest, longest)) {
            hasNews(of: order, lines: BuildLog.mostLines / 2)
        }
        guard hasMany == false, shortest < longest else { return }
        _ = try? await changes.wait(atMost: longest - shortest) { hasNews(of: order, lines: 1) }
    }

    private func hasNews(of order: BuildOrder, lines: Int) -> Bool {
        guard let job = jobs[order], job.result == nil else { return true }
        return job.newLines >= lines
    }

    private func run(_ order: BuildOrder, log: BuildLog) async {
        var turn = turns.take(for: order.shareholder)
        if turn == nil { log.add("waiting for other builds\n") }
        _ = try? await freedTurns.wait {
            if turn == nil { turn = turns.take(for: order.shareholder) }
            return turn != nil
        }
        defer {
            turn?.hold()
            turn = nil
            freedTurns.signal()
        }
        if Task.isCancelled { return }
        let work = Task.detached { [build] in try await build(order, log) }
        let limit = Task {
            try await Task.sleep(for: Self.longestBuild)
            work.cancel()
        }
        defer { limit.cancel() }
        var result = BuildOrder.Answer()
        do {
            let image = try await withTaskCancellationHandler {
                try await work.value
            } onCancel: {
                work.cancel()
            }
            result.imageId = image.id
            result.archive = image.archive
            result.warning = log.warning
        } catch {
            result.failure = error is CancellationError ? "it took more than an hour" : "\(error)"
            if error is IsolatedEngine.Obstacle { result.needsMetadata = true }
            if let outage = error as? UnreachableRegistry {
                result.failure = outage.reason
                result.isRegistryUnreachable = true
            }
        }
        // After a cancellation, the same order may have started another build.
        if Task.isCancelled { return }
        log.add("\n")
        jobs[order]?.result = result
        jobs[order]?.lastUse = .now
        log.changes.signal()
    }
}

extension BuildOrder {
    /// The holder of a share of the queue.
    var shareholder: String {
        let owner: String = organisation ?? Ownership.standard
        return isPreview == true ? "\(owner)/previews" : owner
    }

    /// The holder of a builder and its cache. A preview must neither read nor poison the cache of production, or that of
    /// another assembly's previews, to whose repository other people may push.
    var cacheHolder: String {
        guard isPreview == true else { return shareholder }
        // A preview with restricted logins gets a separate cache. The unrestricted one may hold private base images that
        // this preview must not use.
        return "\(shareholder)/\(previewOf ?? assembly)" + (loginScope == nil ? "" : "/scoped")
    }
}
