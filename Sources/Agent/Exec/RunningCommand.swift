import AgentClient
import Foundation
import Guard
import LocalNode
import NIOCore
import NIOPosix
import Waiting

/// The agent's end of the socket to a command's guard.
final class RunningCommand: InteractiveSession {
    private let channel: NIOAsyncChannel<ByteBuffer, ByteBuffer>
    private let input = InputGate()

    init(_ order: CommandStart, hasInput: Bool, guard executable: String) async throws {
        let (pid, socket) = try await DispatchQueue.global().result { try order.spawn(guard: executable) }
        Thread.detachNewThread {
            var status: CInt = 0
            while waitpid(pid, &status, 0) < 0, errno == EINTR {}
            // A guard that was killed has not ended its command's processes.
            if status != 0 { _ = try? RunDirectory.sweep(runID: order.specification.runID) }
        }
        channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .withConnectedSocket(socket) { channel in
                channel.eventLoop.makeCompletedFuture { try NIOAsyncChannel(wrappingChannelSynchronously: channel) }
            }
        await send(order.frame)
        if !hasInput { await send(CommandFrame(.endOfInput)) }
    }

    func follow(after first: CommandEvent?, _ receive: (CommandEvent) async throws -> Void) async throws -> CommandEvent
    {
        try await channel.executeThenClose { inbound, _ in
            if let first { try await receive(first) }
            var bytes: [UInt8] = []
            for try await buffer in inbound {
                bytes += buffer.readableBytesView
                while let frame = CommandFrame.pop(from: &bytes) {
                    switch frame.kind {
                    case .stdout: try await receive(CommandEvent(.stdout, data: Data(frame.content)))
                    case .stderr: try await receive(CommandEvent(.stderr, data: Data(frame.content)))
                    case .taken: input.release()
                    case .exit:
                        let reason = String(decoding: frame.content.dropFirst(), as: UTF8.self)
                        let code = frame.content.first.map(Int32.init)
                        return CommandEvent(.exit, code: code, reason: reason.isEmpty ? nil : reason)
                    default: break
                    }
                }
            }
            try Task.checkCancellation()
            throw AgentError("the command's gulp-guard was killed, or is not of the same release as gulpd")
        }
    }

    func take(_ piece: CommandInput) async throws -> Bool {
        guard try await input.pass(piece, to: { await send(CommandFrame(.input, Array($0))) }) else { return false }
        if piece.end == true { await send(CommandFrame(.endOfInput)) }
        if let size = piece.terminal { await send(.resize(rows: size.rows, columns: size.columns)) }
        if piece.interrupt == true { await send(CommandFrame(.interrupt)) }
        return true
    }

    /// ``follow(after:_:)`` reports a socket that is closed.
    private func send(_ frame: CommandFrame) async {
        try? await channel.channel.writeAndFlush(ByteBuffer(bytes: frame.bytes)).get()
    }
}
