import Foundation
import Logging
import Trust
import Waiting

/// Follows the credentials in a program that runs for good.
///
/// New connections read renewed certificates by themselves. A new stage or endpoint changes how clients and ports are
/// made, so the program then starts again, in the same process.
extension StoreSearch {
    /// Only `gulpctl secure` waits for a program to notice a change, so the checks are frequent only while it runs.
    private static func checkInterval(at stage: Stage?) -> Duration {
        stage.map { $0 < .closed ? .seconds(2) : .seconds(10) } ?? .seconds(5)
    }

    /// Waits for the credentials, and runs the service until it ends or the task is cancelled.
    package func serve(logger: Logger, _ service: @escaping @Sendable (StoreChoice) async throws -> Void) async throws {
        guard let choice = try await waitForChoice(logger) else { return }
        if choice.isLocal, let file = choice.access.tls?.certificateFile {
            logger.info("using this machine's credentials", metadata: ["file": "\(file)"])
        }
        let isOutdated = try await withThrowingTaskGroup(of: Bool.self) { group in
            group.addTask {
                try await service(choice)
                return false
            }
            group.addTask { await waitForChange(from: choice) }
            let isOutdated = try await group.next() == true
            if isOutdated { logger.info("this machine's credentials have changed; starting again") }
            group.cancelAll()
            do { try await group.waitForAll() } catch is CancellationError {}
            return isOutdated
        }
        if isOutdated, !Task.isCancelled { try ProgramRestart.perform() }
    }

    /// Returns nil if the task is cancelled.
    private func waitForChoice(_ logger: Logger) async throws -> StoreChoice? {
        var reported: CredentialsProblem?
        do {
            let choice: StoreChoice = try await pollForValue(every: .milliseconds(250)) {
                do throws(CredentialsProblem) { return try await choose() } catch {
                    guard error.isTransient else { throw error }
                    if error != reported { logger.warning("waiting for credentials", metadata: ["reason": "\(error)"]) }
                    reported = error
                    return nil
                }
            }
            return choice
        } catch is CancellationError { return nil }
    }

    /// Returns false if the task is cancelled.
    private func waitForChange(from held: StoreChoice) async -> Bool {
        let pause = Self.checkInterval(at: held.stage)
        while (try? await Task.sleep(for: pause)) != nil {
            do {
                // A running program never goes back to plain connections, whatever happens to the files.
                let found = try await choose()
                guard let stage = found.stage, found.isLocal || !held.isLocal else { continue }
                // The step from `closed` to `secure` changes nothing for programs, so it causes no restart.
                let hasAdvanced = held.stage.map { $0 < min(stage, .closed) } ?? true
                if hasAdvanced || found.isLocal != held.isLocal || found.endpoints != held.endpoints { return true }
            } catch {
                // The ports have closed to a program without credentials. Its next start says what to do.
                if !held.isLocal, !error.isTransient { return true }
            }
        }
        return false
    }
}
