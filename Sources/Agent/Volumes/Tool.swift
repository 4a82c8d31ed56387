import ChildProcess
import Dispatch
import Foundation
import Isolation
import LocalNode
import Waiting

/// A run of restic, tar or another of Debian's programs. It has a low priority, and ends with the agent.
struct Tool: Sendable {
    struct Failure: Error, CustomStringConvertible {
        var ending: ChildProcess.Ending
        var description: String
        /// The last bytes of standard error.
        var errors: [UInt8] = []
    }

    var words: [String]
    /// The program enters it before it changes its user, who need not be able to reach it.
    var directory = "/"
    var limits = ToolLimits()
    /// Secrets go here, because every user of the machine can read a command line.
    var variables: [String: String] = [:]
    var timeout = Duration.seconds(7 * 86_400)
    /// Gets the bytes of standard error as they arrive.
    var onErrors: (@Sendable ([UInt8]) -> Void)?
    var input: [UInt8] = []
    var maximumOutputBytes = 16 << 20
    /// It runs as the agent's own user with the usual priority, and has to end by itself.
    var outlastsAgent = false

    /// Runs the program, and returns its output if it ends with 0.
    @discardableResult
    func run(streams: [Int: Int32] = [:]) async throws(Failure) -> [UInt8] {
        let own = ProcessInfo.processInfo.environment
        var environment = variables.merging(["TZ": "UTC", "LC_ALL": "C"]) { given, _ in given }
        environment["PATH"] = own["PATH"] ?? "/usr/local/bin:/usr/bin:/bin"
        environment["SSL_CERT_FILE"] = own["SSL_CERT_FILE"]
        let prefix: [String] = outlastsAgent ? [] : limits.prefix + ["nice"]
        var process = ChildProcess("env", ["-C", directory] + prefix + words, environment: environment)
        process.timeout = timeout
        process.input = input
        process.maximumOutputBytes = maximumOutputBytes
        process.streams = streams
        process.onErrors = onErrors
        let outcome = await process.run()
        if outcome.ending == .exited(0) { return outcome.output }
        let name = words.first ?? ""
        guard outcome.ending != .exited(127) else {
            throw Failure(ending: outcome.ending, description: "\(name) is not installed; apt install \(name)")
        }
        let lines = String(decoding: outcome.errors, as: UTF8.self).split(whereSeparator: \.isNewline)
        let said = lines.isEmpty ? "" : ": " + lines.suffix(3).joined(separator: " ")
        throw Failure(ending: outcome.ending, description: "\(name) \(outcome.ending)\(said)", errors: outcome.errors)
    }
}

/// A running ``Tool`` whose input or output passes through the agent.
final class ToolStream: Sendable {
    private let socket: Int32
    private let task: Task<Void, any Error>

    /// - Parameters:
    ///   - streams: 0 to write the tool's input, and 1 to read its output.
    ///   - tolerated: another ending that counts as success.
    init(_ tool: Tool, streams: [Int], tolerating tolerated: ChildProcess.Ending? = nil) throws(AgentError) {
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw AgentError(cannot: "make", "a socket")
        }
        socket = ends[0]
        task = Task { [theirs = ends[1]] in
            // This ends every read or write that waits.
            defer { close(theirs) }
            let connected = Dictionary(uniqueKeysWithValues: streams.map { ($0, theirs) })
            do throws(Tool.Failure) { try await tool.run(streams: connected) } catch {
                if error.ending != tolerated { throw error }
            }
        }
    }

    deinit {
        task.cancel()
        close(socket)
    }

    /// Returns the next bytes. It returns none only after the tool has succeeded.
    func read(atMost limit: Int) async throws -> [UInt8] {
        let bytes = try await DispatchQueue.global().result { [self] in
            try [UInt8](unsafeUninitializedCapacity: limit) { buffer, count in
                var received: Int
                repeat {
                    received = recv(socket, buffer.baseAddress, limit, Int32(MSG_WAITALL))
                } while received < 0
                    && errno == EINTR
                guard received >= 0 else { throw AgentError(cannot: "read", "the archive") }
                count = received
            }
        }
        if bytes.isEmpty { try await task.value }
        return bytes
    }

    func write(_ bytes: [UInt8]) async throws {
        let isSent = try await DispatchQueue.global().result { [self] in
            var rest = bytes[...]
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes { send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
                if count < 0, errno != EINTR { return false }
                rest = rest.dropFirst(max(0, count))
            }
            return true
        }
        guard !isSent else { return }
        try await finish()
        throw AgentError("the archive goes on after its end")
    }

    /// Ends the tool's input, and waits for its success.
    func finish() async throws {
        shutdown(socket, Int32(SHUT_WR))
        try await task.value
    }

    /// Kills the tool, and waits for its end.
    func cancel() async {
        task.cancel()
        _ = await task.result
    }
}
