import AgentCore
import Glibc
import NIOConcurrencyHelpers
import Synchronization
import Waiting

/// Runs health commands inside containers.
final class CommandChecks: Sendable {
    private let engine: ContainerEngine
    /// The commands that have passed their timeout and could not be killed. The API has no call for that.
    private let overdue = Mutex<[RunKey: String]>([:])
    private static let mostOutputBytes = 4 << 10

    init(_ engine: ContainerEngine) { self.engine = engine }

    /// Returns nil if the command passes, and else its failure in words. Throws if the engine does not answer.
    func check(_ key: RunKey, container: String, words: [String], timeout: Duration) async throws -> String? {
        let late = "did not end within \(Int(timeout / .milliseconds(1))) ms"
        do {
            // Commands that hang must not pile up.
            if let last = overdue.withLock({ $0[key] }), try await !kill(last, in: container) { return late }
            forget(key)
            let command = try await engine.createCommand(words, in: container)
            let (code, output) = try await run(command, in: container, timeout: timeout)
            let said = output.isEmpty ? "" : ": " + String(decoding: output, as: UTF8.self)
            if let code { return code == 0 ? nil : "ended with exit code \(code)\(said)" }
            overdue.withLock { $0[key] = command }
            _ = try await kill(command, in: container)
            return late + said
        } catch DockerError.refused(_, let message) {
            return "could not be started: \(message)"
        }
    }

    func forget(_ key: RunKey) { overdue.withLock { $0[key] = nil } }

    /// Kills the command if the caller is cancelled. A backup's `before` would otherwise write beside its successor.
    private func run(_ command: String, in container: String, timeout: Duration) async throws
        -> (code: Int32?, output: [UInt8])
    {
        do { return try await follow(command, timeout: timeout) } catch _ where Task.isCancelled {
            // A cancelled task can make no request, so a new one asks the engine.
            _ = await Task { try await kill(command, in: container) }.result
            throw CancellationError()
        }
    }

    /// The code is nil after the timeout.
    private func follow(_ command: String, timeout: Duration) async throws -> (code: Int32?, output: [UInt8]) {
        let output = NIOLockedValueBox<[UInt8]>([])
        let code = try await within(timeout) { [engine] () -> Int32 in
            try await engine.runCommand(command) { bytes, _ in
                output.withLockedValue { $0 += bytes.readableBytesView.prefix(Self.mostOutputBytes - $0.count) }
            }
            return try await pollForValue(every: .milliseconds(20)) {
                guard let state = try await engine.state(ofCommand: command) else {
                    throw DockerError.refused(status: 404, message: "the container engine has forgotten it")
                }
                return state.running ? nil : state.exitCode
            }
        }
        return (code, output.withLockedValue { $0 })
    }

    /// Kills a command with its process group. Returns false if it runs on.
    private func kill(_ command: String, in container: String) async throws -> Bool {
        guard let state = try await engine.state(ofCommand: command), state.running else { return true }
        guard let pid = Kernel.confirm(state.pid, inContainer: container) else { return false }
        return Glibc.kill(-pid, SIGKILL) == 0 || Glibc.kill(pid, SIGKILL) == 0
    }
}
