import AgentClient
import Foundation
import NIOCore
import NIOPosix
import Synchronization

/// A connection to a port of a run, which a person's input and output pass through.
final class ForwardedConnection: InteractiveSession {
    private let connection: NIOAsyncChannel<ByteBuffer, ByteBuffer>
    private let input = InputGate()
    /// Closing the output would drop a write that is still under way.
    private let lastWrite: Mutex<EventLoopFuture<Void>>

    /// Takes the socket over.
    init(_ socket: CInt, hasInput: Bool) async throws {
        connection = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .withConnectedSocket(socket) { channel in
                channel.eventLoop.makeCompletedFuture { try NIOAsyncChannel(wrappingChannelSynchronously: channel) }
            }
        lastWrite = Mutex(connection.channel.eventLoop.makeSucceededVoidFuture())
        if !hasInput { endInput() }
    }

    func follow(after first: CommandEvent?, _ receive: (CommandEvent) async throws -> Void) async throws -> CommandEvent
    {
        try await connection.executeThenClose { inbound, _ in
            if let first { try await receive(first) }
            do {
                for try await buffer in inbound {
                    try await receive(CommandEvent(.stdout, data: Data(buffer.readableBytesView)))
                }
            } catch let error as IOError {
                return CommandEvent(.exit, code: 1, reason: "the connection has broken: \(error)")
            }
            try Task.checkCancellation()
            return CommandEvent(.exit, code: 0)
        }
    }

    func take(_ piece: CommandInput) async throws -> Bool {
        let isTaken = try await input.pass(piece) { data in
            let write = connection.channel.writeAndFlush(ByteBuffer(bytes: data))
            lastWrite.withLock { $0 = write }
            write.whenComplete { [input] _ in input.release() }
        }
        if isTaken, piece.end == true { endInput() }
        return isTaken
    }

    private func endInput() {
        let channel = connection.channel
        lastWrite.withLock { $0 }.whenSuccess { channel.close(mode: .output, promise: nil) }
    }
}
