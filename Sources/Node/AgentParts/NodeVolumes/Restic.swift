import ChildProcess
import Offsite

/// Runs restic's commands on one repository, one at a time, with a cache, and ends them at a lasting refusal.
struct Restic: Sendable {
    struct Failure: Error {
        var detail: String
        var ending: ChildProcess.Ending
        var isRefusal: Bool
    }

    private typealias Outcome = Result<[UInt8], Failure>

    /// It has the limits, and the variables that name and open the repository.
    var tool: Tool
    let cache: RepositoryCache
    let faults = RepositoryFaults()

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
        guard words.first == "backup" || words.first == "forget" else { return }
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
        let streams: [Int: Int32] = descriptor.map { [0: $0] } ?? [:]
        let (result, fault) = await faults.watch { [tool] () async -> Result<[UInt8], Tool.Failure> in
            do throws(Tool.Failure) { return .success(try await tool.run(streams: streams)) } catch {
                return .failure(error)
            }
        }
        // restic may end with 0 after a refused deletion.
        if let fault, fault.isLasting {
            return .failure(Failure(detail: fault.reason, ending: .cancelled, isRefusal: true))
        }
        return result.mapError { error -> Failure in
            let reason = fault.map { "\($0.reason); " } ?? ""
            return Failure(detail: reason + error.description, ending: error.ending, isRefusal: false)
        }
    }
}
