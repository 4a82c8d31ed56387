import NIOCore

@testable import GRPC

/// The server behind a port of a machine.
protocol SimulatedServer: AnyObject {
    var machine: Machine { get }
    /// The process whose code the server runs; nil for a member, which has no tasks.
    var process: SimulatedProcess? { get }
    /// False once its process has ended.
    var isListening: Bool { get }
    /// A paused server answers nothing, not even pings.
    var isPaused: Bool { get }

    func accept(_ call: ServerCall)
}

/// Carries all gRPC calls between the machines: those to the store, and those to agents.
final class Network: RPCNetwork, SingleThreaded, @unchecked Sendable {
    let scheduler = Scheduler.shared
    private var servers: [String: any SimulatedServer] = [:]
    private var connections: [Connection] = []
    /// By the names of the two machines, the lower one first.
    private var cutUntil: [[String]: Microseconds] = [:]
    /// Gets each machine that loses an answer.
    var onLostAnswer: (Machine) -> Void = { _ in }

    func listen(_ server: any SimulatedServer, on port: Int) { servers["\(server.machine.address):\(port)"] = server }

    func cut(_ one: Machine, from other: Machine, for duration: Microseconds) {
        let link = [one.name, other.name].sorted()
        cutUntil[link] = max(cutUntil[link] ?? 0, scheduler.now + duration)
    }

    /// Whether packets pass between two machines.
    func joins(_ one: Machine, _ other: Machine) -> Bool {
        guard one.isOn, other.isOn else { return false }
        return cutUntil.isEmpty || scheduler.now >= cutUntil[[one.name, other.name].sorted()] ?? 0
    }

    /// Ends the connections whose other end is gone, or has been silent for too long.
    func review() {
        cutUntil = cutUntil.filter { $0.value > scheduler.now }
        for connection in connections { connection.review() }
        connections.removeAll { !$0.acceptsCalls }
    }

    func connect(host: String, port: Int, timeout: TimeAmount, options: RPCClientOptions) async throws -> RPCClient {
        let target = "\(host):\(port)"
        func failure(_ reason: String) -> RPCError {
            var error = RPCError(.unavailable, "connecting to \(target): \(reason)", origin: .neverSent)
            error.isUnreachable = true
            return error
        }
        guard let client = scheduler.current else { preconditionFailure("a connection needs a process") }
        let deadline = scheduler.now + timeout.nanoseconds / 1_000
        var pause = Duration.milliseconds(1)
        // As with a socket, cancellation does not end the attempt.
        while scheduler.now < deadline {
            await Task { [pause] in try? await Task.sleep(for: pause) }.value
            pause = .milliseconds(500)
            guard let server = servers[target] else { throw failure("Connection refused") }
            guard joins(client.machine, server.machine) else { continue }
            guard server.isListening else { throw failure("Connection refused") }
            if server.isPaused { continue }
            let connection = Connection(from: client, to: server, in: self, options: options)
            connections.append(connection)
            return connection.makeClient()
        }
        throw failure("timed out")
    }
}
