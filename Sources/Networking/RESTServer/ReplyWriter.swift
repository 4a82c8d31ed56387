internal import HTTPTypes
internal import NIOCore
internal import NIOHTTPTypes

/// Writes an answer to a connection, and closes the connection if the client stops reading.
///
/// Unlike Hummingbird's writer it can be shared by the tasks of a stream. A write returns when the socket has taken it.
struct ReplyWriter: Sendable {
    let channel: any Channel
    let stallTimeout: TimeAmount

    static func head(status: Int, headers: [String: String] = [:]) -> HTTPResponsePart {
        var response = HTTPResponse(status: .init(code: status))
        for (name, value) in headers {
            if let name = HTTPField.Name(name) { response.headerFields[name] = value }
        }
        return .head(response)
    }

    func write(bytes: [UInt8]) async throws {
        if !bytes.isEmpty { try await write(.body(ByteBuffer(bytes: bytes))) }
    }

    /// - Throws: `CancellationError` if the client is gone, which is no failure of the server.
    func write(_ parts: HTTPResponsePart...) async throws {
        let written = channel.eventLoop.flatSubmit {
            let written = EventLoopFuture.andAllSucceed(parts.map { channel.write($0) }, on: channel.eventLoop)
            channel.flush()
            closeUnlessProgress(until: written)
            return written
        }
        do { try await written.get() } catch { throw CancellationError() }
    }

    private var unsentBytes: Int { (try? channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 }

    private func closeUnlessProgress(until written: EventLoopFuture<Void>) {
        let before = unsentBytes
        guard before > 0 else { return }
        let timer = channel.eventLoop.scheduleTask(in: stallTimeout) {
            if unsentBytes < before { closeUnlessProgress(until: written) } else { channel.close(promise: nil) }
        }
        written.whenComplete { _ in timer.cancel() }
    }
}
