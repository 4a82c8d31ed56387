import GRPC
import NIOCore

/// A service of the API on one event loop. It keeps its own state, and asks the member through ``PendingCalls``.
/// Only `methods` and `init` are required.
protocol APIService: AnyObject {
    /// The service's lines of ``APITable``.
    static var methods: [ServiceMethod<Self>] { get }

    init(_ calls: PendingCalls)

    /// Handles the member's answer to a proposal or a read.
    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader)
    /// Handles a proposal or a read whose answer will not come.
    func giveUp(_ waiting: PendingCall, _ status: GRPCStatus)
    /// Handles the outputs of all watches on this loop; the service ignores those of other services.
    func deliver(_ outputs: [WatchOutput])

    /// Whether the call is a stream that has sent a message before.
    func hasStream(_ call: RPCCall) -> Bool
    /// The client will send no more on this stream.
    func requestsEnded(_ call: RPCCall)
    /// Forgets a call and ends it.
    /// - Parameter status: nil if the client has ended the call already.
    func end(_ call: RPCCall, _ status: GRPCStatus?)
    /// Reports that the access function has refused a message of the call.
    func refuse(_ call: RPCCall, _ status: GRPCStatus)
    /// Ends all streams, because the member stops.
    func endAll(_ status: GRPCStatus)
    /// Ends the streams that their clients can resume on another member, because this one is sick.
    func turnStreamsAway()

    /// Runs a few times a second.
    /// - Parameter isLeaderless: true if streams that require a leader are to end now.
    func sweep(now: Int64, isLeaderless: Bool)
    /// ``PendingCalls/leadership`` has changed.
    func leaderChanged()
}

extension APIService {
    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        waiting.call.finish(body.failure)
    }
    func giveUp(_ waiting: PendingCall, _ status: GRPCStatus) { end(waiting.call, status) }
    func deliver(_ outputs: [WatchOutput]) {}
    func hasStream(_ call: RPCCall) -> Bool { false }
    func requestsEnded(_ call: RPCCall) {}
    func end(_ call: RPCCall, _ status: GRPCStatus?) { if let status { call.finish(status) } }
    func refuse(_ call: RPCCall, _ status: GRPCStatus) { end(call, status) }
    func endAll(_ status: GRPCStatus) {}
    func turnStreamsAway() {}
    func sweep(now: Int64, isLeaderless: Bool) {}
    func leaderChanged() {}

    static var descriptions: [APIMethod] { methods.map(\.method) }
    var routes: [Route] { Self.methods.map { Route(method: $0.method, service: self, handle: $0.handler(self)) } }
}

/// Handles one message of a call. An error ends the call.
typealias MessageHandler = (ByteBuffer, RPCCall) throws(GRPCStatus) -> Void

/// A method, and the function of its service that handles it.
struct ServiceMethod<Service> {
    let method: APIMethod
    let handler: (Service) -> MessageHandler

    init(
        _ path: String, _ handler: @escaping (Service) -> MessageHandler, _ shape: APIMethod.Shape = .unary,
        needs: APIMethod.Need, json: APIMethod.JSONForm? = nil
    ) {
        method = APIMethod(path: path, shape: shape, need: needs, json: json)
        self.handler = handler
    }
}

/// A method bound to the service of one event loop. It is a class so that a call retains one object, and not three.
final class Route {
    let method: APIMethod
    let service: any APIService
    let handle: MessageHandler

    init(method: APIMethod, service: any APIService, handle: @escaping MessageHandler) {
        self.method = method
        self.service = service
        self.handle = handle
    }
}

extension LoopAnswer.Body {
    /// The error for a client whose answer is not the success that its service expects.
    var failure: GRPCStatus {
        switch self {
        case .failed(let status): status
        case .refused(let error): GRPCStatus(error)
        case .command(.failure(let error)), .range(.failure(let error)), .hashKV(.failure(let error)): GRPCStatus(error)
        default: .wrongAnswer
        }
    }
}
