import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1
import TLS

/// Sends requests over connections that it keeps open, for a caller that makes many. It uses no proxy, and follows no redirect.
///
/// A server may close a kept connection just as a request leaves. So the caller must repeat a request after
/// ``WebClient/Failure/unreachable(_:)``.
package final class KeptConnections: Sendable {
    private struct Idle {
        let origin: String
        let channel: any Channel
        let expiry: Scheduled<Void>
    }

    private static let mostIdle = 16
    /// A router may forget a silent connection without telling either side.
    private static let longestIdle = TimeAmount.seconds(30)

    private let client: WebClient
    /// The most recently used is the last.
    private let idle = NIOLockedValueBox<[Idle]>([])

    package init(connectTimeout: TimeAmount) { client = WebClient(connectTimeout: connectTimeout) }

    /// Returns the whole answer, of any status.
    ///
    /// - Parameter patience: the longest wait for the answer's head, and then for each piece.
    /// - Throws: ``WebClient/Failure``, `TLSError` or `CancellationError`.
    package func send(
        _ method: HTTPMethod, _ url: WebURL, headers: HTTPHeaders, body: [UInt8], patience: TimeAmount,
        limitMebibytes: Int
    ) async throws -> WebClient.Answer {
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: url.target, headers: headers)
        head.headers.add(name: "Host", value: url.authority)
        if method != .GET { head.headers.add(name: "Content-Length", value: "\(body.count)") }
        let request = AnswerReader.Request(head: head, body: body, patience: patience, limitMebibytes: limitMebibytes)
        let origin = "\(url.isSecure ? "https" : "http")://\(url.hostAndPort)"
        do {
            let channel: any Channel
            let kept = takeIdle(to: origin)
            if let kept {
                channel = kept
            } else {
                channel = try await client.dial(.tcp(host: url.host, port: url.port)).get()
            }
            let answer = try await exchange(request, on: channel, preparingFor: kept == nil ? url : nil)
            keep(channel, to: origin)
            return answer
        } catch {
            try Task.checkCancellation()
            throw WebClient.classify(error)
        }
    }

    /// - Parameter url: nil if the channel has its handlers.
    private func exchange(_ request: AnswerReader.Request, on channel: any Channel, preparingFor url: WebURL?)
        async throws -> WebClient.Answer
    {
        let promise = channel.eventLoop.makePromise(of: WebClient.Answer.self)
        promise.futureResult.whenFailure { _ in channel.close(promise: nil) }
        let tls = Result<TLSClient?, any Error> { url?.isSecure == true ? try client.tls() : nil }
        channel.eventLoop.execute {
            do {
                guard channel.isActive else { throw WebClient.Failure.unreachable("the connection was closed") }
                let pipeline = channel.pipeline.syncOperations
                if let url {
                    try tls.get()?.secure(channel, host: url.host, onFailure: { promise.fail($0) })
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(AnswerReader())
                }
                try pipeline.handler(type: AnswerReader.self).send(request, on: channel, answering: promise)
            } catch { promise.fail(error) }
        }
        return try await withTaskCancellationHandler {
            try await promise.futureResult.get()
        } onCancel: {
            promise.fail(CancellationError())
        }
    }

    private func takeIdle(to origin: String) -> (any Channel)? {
        let taken = idle.withLockedValue { idle -> Idle? in
            guard let index = idle.lastIndex(where: { $0.origin == origin && $0.channel.isActive }) else { return nil }
            return idle.remove(at: index)
        }
        taken?.expiry.cancel()
        return taken?.channel
    }

    private func keep(_ channel: any Channel, to origin: String) {
        let expiry = channel.eventLoop.scheduleTask(in: Self.longestIdle) { channel.close(promise: nil) }
        let surplus = idle.withLockedValue { idle -> Idle? in
            idle.append(Idle(origin: origin, channel: channel, expiry: expiry))
            idle.removeAll { !$0.channel.isActive }
            return idle.count > Self.mostIdle ? idle.removeFirst() : nil
        }
        surplus?.channel.close(promise: nil)
    }
}
