import AgentClient
import ArgumentParser
import Foundation
import NIOCore
import NIOPosix

struct ForwardCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "forward", abstract: "Give this computer a local port that leads to a port of an instance.",
        discussion: """
              megam forward db.postgres 5432           # then: psql -h 127.0.0.1
              megam forward shop.web 8080:http

            It listens on 127.0.0.1 until Ctrl-C, and needs the same rights as exec. Each connection chooses its \
            instance anew, the primary first.

            \(CommandStatus.help)
            """)

    @Argument(help: "An assembly with one component, a component, or an instance.")
    var name: String

    @Argument(
        help: "[LOCAL:]PORT. PORT is a number or a name. LOCAL is the same number by default, and 0 any free one.")
    var port: String

    @OptionGroup var global: GlobalOptions

    private var remote: String {
        port.split(separator: ":", omittingEmptySubsequences: false).last.map(String.init) ?? ""
    }
    private var local: UInt16? { port == remote ? UInt16(port) ?? 0 : UInt16(port.dropLast(remote.count + 1)) }

    func validate() throws {
        guard local != nil, Forwarder.request(nil, remote).complaint == nil else {
            throw ValidationError("write the port as 5432, 15432:5432 or 8080:http")
        }
    }

    func run(in session: Session) async throws {
        let parts = name.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let forwarder = Forwarder(
            session: session, assembly: parts[0], request: Forwarder.request(parts.dropFirst().first, remote))
        let instance = try await forwarder.tryOnce()
        let server = try await listen()
        let address = "127.0.0.1:\(server.channel.localAddress?.port ?? 0)"
        try session.print(["address": address, "instance": instance]) {
            "\(address) leads to port \(remote) of \(instance); Ctrl-C ends that\n"
        }
        try await withThrowingDiscardingTaskGroup { group in
            try await server.executeThenClose { connections in
                for try await connection in connections { group.addTask { await forwarder.carry(connection) } }
            }
        }
    }

    private func listen() async throws -> NIOAsyncChannel<Forwarder.Connection, Never> {
        let buffers = FixedSizeRecvByteBufferAllocator(capacity: CommandInput.mostDataBytes / 2)
        do {
            return try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelOption(.allowRemoteHalfClosure, value: true)
                .childChannelOption(.recvAllocator, value: buffers)
                .bind(host: "127.0.0.1", port: Int(local ?? 0)) { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try Forwarder.Connection(wrappingChannelSynchronously: channel)
                    }
                }
        } catch let error as IOError {
            let reason = String(cString: strerror(error.errnoCode))
            throw CommandFailure(
                .failed, "cannot listen on 127.0.0.1:\(local ?? 0) (\(reason)); write 0:\(remote) for any free port")
        }
    }
}

/// Carries each local connection through a stream of its own, as if it were a command's input and output.
private struct Forwarder: Sendable {
    typealias Connection = NIOAsyncChannel<ByteBuffer, ByteBuffer>

    private struct Reached: Error { var instance: String }

    let session: Session
    let assembly: String
    let request: CommandRequest

    static func request(_ instance: String?, _ port: String) -> CommandRequest {
        var request = CommandRequest(instance: instance, command: [], oneOff: false, terminal: nil, input: true)
        request.port = port
        return request
    }

    /// Connects once, so that a wrong name or port fails the command. Returns the instance that has accepted.
    func tryOnce() async throws -> String {
        do {
            try await session.cluster.runCommand(request, in: assembly) { event, _ in
                throw Reached(instance: event.instance?.description ?? assembly)
            }
            return assembly
        } catch let reached as Reached { return reached.instance }
    }

    /// A failure ends only this connection.
    func carry(_ connection: Connection) async {
        let (starts, start) = AsyncStream.makeStream(of: (id: String, send: CommandAccess.SendInput).self)
        do {
            try await connection.executeThenClose { inbound, _ in
                try await withThrowingTaskGroup(of: Bool.self) { group in
                    group.addTask {
                        try await session.cluster.runCommand(request, in: assembly) { event, send in
                            if event.kind == .started { start.yield((event.id ?? "", send)) }
                            guard let data = event.data else { return }
                            try await connection.channel.writeAndFlush(ByteBuffer(bytes: data)).get()
                        }
                        return true
                    }
                    group.addTask {
                        guard let (id, send) = await starts.first(where: { _ in true }) else { return false }
                        // The instance has closed its end, and its last bytes may still be on their way.
                        do { try await Self.pass(inbound, id, send) } catch let error where error.isNotFound {}
                        return false
                    }
                    defer { group.cancelAll() }
                    while let isOver = try await group.next(), !isOver {}
                }
            }
        } catch is IOError {
            // The local program has gone.
        } catch is ChannelError {
        } catch {
            let failure = CommandFailure(known: error) ?? CommandFailure(.failed, "\(error)")
            session.console.complain("a connection has ended: \(failure.text)")
        }
    }

    private static func pass(
        _ inbound: NIOAsyncChannelInboundStream<ByteBuffer>, _ id: String, _ send: CommandAccess.SendInput
    ) async throws {
        var input = CommandInput(id: id)
        for try await buffer in inbound {
            (input.sequence, input.data) = ((input.sequence ?? 0) + 1, Data(buffer.readableBytesView))
            while try await !send(input) {}
        }
        (input.data, input.end) = (nil, true)
        _ = try await send(input)
    }
}
