import BackupBucket
import ChildProcess

/// Runs restic's commands on one repository, one at a time, with a cache, and ends them at a lasting refusal.
struct Restic: Sendable {
    struct Failure: Error {
        var detail: String
        var ending: ChildProcess.Ending
        var isRefusal: Bool
        /// Whether it failed because another restic holds a lock.
        var isLocked = false
        /// The repository's index lacks a part of the snapshot that it has read.
        var lacksData = false
    }

    private typealias Outcome = Result<[UInt8], Failure>

    /// It has the limits, and the variables that name and open the repository.
    var tool: Tool
    let cache: RepositoryCache
    let faults = RepositoryFaults()
    /// Gets the commands' output, which is then not returned.
    var sink: CInt?

    /// Returns the output of a command that succeeds.
    func run(_ words: [String], in directory: String = "/") async throws(Failure) -> [UInt8] {
        let cached: Outcome? = await cache.use { await self.attempt(words, in: directory, cache: $0) }
        let outcome: Outcome
        if let cached {
            outcome = cached
        } else {
            await removeLock(of: words)
            outcome = await attempt(words, in: directory, cache: nil)
        }
        if case .failure(let failure) = outcome, failure.isRefusal { await removeLock(of: words) }
        return try outcome.get()
    }

    /// A restic that was killed leaves its lock, which would hold another node up for half an hour.
    private func removeLock(of words: [String]) async {
        guard ["backup", "forget", "rebuild-index"].contains(words.first) else { return }
        var brief = self
        brief.tool.timeout = .seconds(30)
        // A late refusal of one of the killed restic's other requests may end the first attempt.
        for _ in 0..<2 {
            guard case .failure(let failure) = await brief.attempt(["unlock"], in: "/", cache: nil), failure.isRefusal
            else { return }
        }
    }

    private func attempt(_ words: [String], in directory: String, cache descriptor: CInt?) async -> Outcome {
        var tool = tool
        let caching = descriptor == nil ? ["--no-cache"] : ["--cache-dir", RepositoryCache.pathOfTool]
        tool.words = ["restic", "--quiet", "-o", "rest.connections=3"] + caching + words
        tool.directory = directory
        let streams: [Int: Int32] = [0: descriptor, 1: sink].compactMapValues(\.self)
        let (result, fault) = await faults.watch { [tool] () async -> Result<[UInt8], Tool.Failure> in
            do throws(Tool.Failure) { return .success(try await tool.run(streams: streams)) } catch {
                return .failure(error)
            }
        }
        // restic may end with 0 after a refused deletion.
        if let fault, fault.isLasting {
            return .failure(Failure(detail: fault.reason, ending: .cancelled, isRefusal: true))
        }
        return result.mapError { Failure($0, after: fault?.reason) }
    }
}

extension Restic.Failure {
    /// Debian 12's restic ends with 1 whatever has failed, so only its words tell. Its advice is for people who run it by hand.
    init(_ error: Tool.Failure, after fault: String?) {
        let words: String = error.description
        self.init(detail: words, ending: error.ending, isRefusal: false)
        isLocked = words.contains("the `unlock` command")
        lacksData = words.contains(/blob <data\/\w+> not found|id \w+ not found in repository/)
        if isLocked {
            detail =
                "another restic has locked the repository; if its machine has died, the lock ends after half an hour"
        } else if let question = words.firstRange(of: " Is there a repository at") {
            detail = "the repository is missing, or cannot be read: " + words[..<question.lowerBound]
        }
        if let fault { detail = "\(fault); \(detail)" }
    }
}
