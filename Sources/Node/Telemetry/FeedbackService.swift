import AgentAPI
import GRPC
import NIOCore

/// Serves the subscriptions of one event loop. Each has a task, which makes a response only when the last one has left.
final class FeedbackService: RPCLoopService {
    private static let mostFilters = 10_000

    private let feed: Feed
    private var bells: [RPCCall: Feed.Bell] = [:]

    init(_ feed: Feed) { self.feed = feed }

    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, let bytes) in batch where bells[call] == nil { begin(call, bytes) }
        for call in bells.keys where !call.isOpen { bells.removeValue(forKey: call)?.finish() }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404, headers: [], body: ByteBuffer()) }

    private func begin(_ call: RPCCall, _ bytes: ByteBuffer) {
        guard let request = try? Megam_FeedbackRequest(serializedBytes: Array(bytes.readableBytesView)),
            request.subjects.count + request.metrics.count <= Self.mostFilters
        else {
            return call.finish(
                code: .invalidArgument,
                message: "send a FeedbackRequest with up to \(Self.mostFilters) subjects and metrics")
        }
        let (rings, bell) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        guard feed.subscribe(bell) else {
            return call.finish(
                code: .resourceExhausted, message: "the agent takes no more subscribers; ask again later")
        }
        bells[call] = bell
        Task { [feed] in
            let isComplete = (try? await FeedbackService.answer(request, on: call, from: feed, rings, bell)) ?? false
            bell.finish()
            call.eventLoop.execute {
                call.finish(code: isComplete ? .ok : .unavailable, message: isComplete ? "" : "the agent stops")
            }
        }
    }

    /// Returns false if the agent or the client has ended the call.
    private static func answer(
        _ request: Megam_FeedbackRequest, on call: RPCCall, from feed: Feed, _ rings: AsyncStream<Void>,
        _ bell: Feed.Bell
    ) async throws -> Bool {
        var subscription = Subscription(request)
        var rings = rings.makeAsyncIterator()
        var response: [UInt8]? = try subscription.greeting()
        while true {
            let message = response.take()
            let hasRoom = try await call.eventLoop.submit {
                if let message { call.send { $0.writeBytes(message) } }
                guard call.isOpen else { throw CancellationError() }
                guard call.bufferedBytes > 64 << 10 else { return true }
                call.whenDrained { bell.yield() }
                return false
            }.get()
            if hasRoom { response = try subscription.next(from: feed.history) }
            if response != nil { continue }
            if hasRoom, !request.follow { return true }
            guard await rings.next() != nil else { return false }
        }
    }
}
