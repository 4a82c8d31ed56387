import AgentAPI
import Certificates
import FairShares
import GRPC
import LaunchModel
import LocalNode
import NIOCore
import TLS

/// Serves the subscriptions of one event loop. Each has a task, which makes a response only when the last one has left.
final class FeedbackService: RPCLoopService {
    private static let mostFilters = 10_000

    private let feed: Feed
    private let context: NodeContext
    private var bells: [RPCCall: Feed.Bell] = [:]

    init(_ feed: Feed, _ context: NodeContext) {
        self.feed = feed
        self.context = context
    }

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
        let (slot, launch) = admit(call)
        guard let slot, feed.subscribe(bell) else {
            return call.finish(
                code: .resourceExhausted, message: "the agent takes no more subscribers; ask again later")
        }
        bells[call] = bell
        Task { [feed] in
            let answer = try? await FeedbackService.answer(request, launch, on: call, from: feed, rings, bell)
            let isComplete = answer ?? false
            slot.hold()
            bell.finish()
            call.eventLoop.execute {
                call.finish(code: isComplete ? .ok : .unavailable, message: isComplete ? "" : "the agent stops")
            }
        }
    }

    /// Returns the caller's slot, and a component's launch.
    private func admit(_ call: RPCCall) -> (slot: Shares.Slot?, launch: Int64?) {
        let token = call.header("token") ?? call.header("authorization")
        switch context.caller(certified: call.clientIdentity?.holder, token: token) {
        case .component(let name, let assignment, _):
            guard let instance = InstanceID(name), let launch = context.launch(of: instance), launch <= assignment
            else {
                return (nil, nil)
            }
            return (feed.componentShares.take(for: context.shareholder(of: instance)), launch)
        case .program(let program, _): return (feed.programShares.take(for: "\(program)"), nil)
        default: return (feed.programShares.take(for: ""), nil)
        }
    }

    /// Returns false if the agent or the client has ended the call.
    private static func answer(
        _ request: Megam_FeedbackRequest, _ launch: Int64?, on call: RPCCall, from feed: Feed,
        _ rings: AsyncStream<Void>,
        _ bell: Feed.Bell
    ) async throws -> Bool {
        var subscription = Subscription(request, launch: launch)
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
