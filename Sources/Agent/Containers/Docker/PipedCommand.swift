import Dispatch
import NIOCore
import Synchronization
import Waiting

/// A command in a container that takes requests on its standard input, and answers on its standard output.
///
/// One task uses it at a time. Cancelling that task, or dropping this object, ends the command's input.
package final class PipedCommand: Sendable {
    /// The command has ended, or has said something that is no line.
    package struct Ended: Error { package init() {} }

    private struct Unread {
        var frames = OutputFrames()
        var bytes = ByteBuffer()
    }

    private static let mostLineBytes = 4_096

    private let stream: EngineStream
    private let errors: @Sendable ([UInt8]) -> Void
    private let unread = Mutex(Unread())

    /// - Parameter errors: gets the command's standard error while an answer is awaited.
    package init(
        _ words: [String], in container: String, of engine: ContainerEngine,
        errors: @escaping @Sendable ([UInt8]) -> Void
    ) async throws {
        let command = try await engine.createCommand(words, in: container, env: [], hasTerminal: false)
        stream = try await DispatchQueue.global().result { try engine.attachBothWays(to: command, terminal: nil) }
        self.errors = errors
    }

    package func send(_ bytes: [UInt8]) async throws {
        try await blocking { if !self.stream.write(bytes) { throw Ended() } }
    }

    /// Returns the next line without its end.
    package func line() async throws -> String {
        try await receive { bytes in
            guard let end = bytes.readableBytesView.firstIndex(of: UInt8(ascii: "\n")) else {
                guard bytes.readableBytes < Self.mostLineBytes else { throw Ended() }
                return nil
            }
            defer { bytes.moveReaderIndex(forwardBy: 1) }
            return bytes.readString(length: end - bytes.readerIndex)
        }
    }

    /// Returns exactly this many bytes.
    package func bytes(_ count: Int) async throws -> [UInt8] { try await receive { $0.readBytes(length: count) } }

    /// Reads from the command until `take` finds what it wants.
    private func receive<Value: Sendable>(_ take: @escaping @Sendable (inout ByteBuffer) throws -> Value?) async throws
        -> Value
    {
        try await blocking { [self] in
            try unread.withLock { unread in
                unread.bytes.discardReadBytes()
                while true {
                    if let value = try take(&unread.bytes) { return value }
                    guard let piece = stream.read(atMost: 256 << 10) else { throw Ended() }
                    let isFramed = unread.frames.read(ByteBuffer(bytes: piece)) { content, isError in
                        if isError {
                            errors(Array(buffer: content))
                        } else {
                            unread.bytes.writeImmutableBuffer(content)
                        }
                    }
                    guard isFramed else { throw Ended() }
                }
            }
        }
    }

    private func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await withTaskCancellationHandler {
            do { return try await DispatchQueue.global().result(of: work) } catch {
                try Task.checkCancellation()
                throw error
            }
        } onCancel: {
            stream.hangUp()
        }
    }
}
