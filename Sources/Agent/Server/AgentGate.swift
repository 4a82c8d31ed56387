import Certificates
import GRPC
import LocalNode
import NIOCore
import TLS
import Trust

/// Applies ``AgentAccess`` to the calls of one event loop, and passes on those that it allows.
///
/// A call that depends on a condition waits here for the answer. If it stays open, the condition is checked again and again.
final class AgentGate: RPCLoopService {
    private enum Standing {
        case waiting([RPCEvent])
        case admitted
    }

    /// Each holds a request in memory.
    private static let mostQuestions = 128
    /// A client of the agent's methods waits for an answer before it sends more.
    private static let mostWaitingEvents = 4
    private static let reviewInterval = TimeAmount.seconds(2)

    private let services: any RPCLoopService
    private let methods: [RPCMethod]
    private let context: NodeContext
    private let trust: MachineTrust
    private let conditions: AccessConditions
    private var standings: [RPCCall: Standing] = [:]
    private var openQuestions = 0

    init(
        before services: any RPCLoopService, methods: [RPCMethod], _ context: NodeContext, trust: MachineTrust,
        conditions: AccessConditions
    ) {
        self.services = services
        self.methods = methods
        self.context = context
        self.trust = trust
        self.conditions = conditions
    }

    func began(on calls: RPCLoopCalls) { services.began(on: calls) }

    func handle(_ batch: [RPCEvent]) {
        var passed: [RPCEvent] = []
        for event in batch {
            switch event {
            case .cancelled: passed.append(event)
            case .message(let call, _), .requestEnd(let call):
                if admits(event, of: call) { passed.append(event) }
            }
        }
        services.handle(passed)
        standings = standings.filter { $0.key.isOpen }
    }

    func handleHTTP(_ exchange: HTTPExchange) {
        let caller = context.caller(certified: exchange.clientIdentity?.holder, token: exchange.header("authorization"))
        func refuse(_ status: GRPCStatus) {
            let codes: [GRPCStatus.Code: Int] = [.unauthenticated: 401, .permissionDenied: 403]
            exchange.respond(
                status: codes[status.code] ?? 503, headers: [("content-type", "text/plain; charset=utf-8")],
                body: ByteBuffer(string: status.message + "\n"))
        }
        switch isOpenToAll ? .allowed : AgentAccess.judge(caller, getting: exchange.uri, on: trust.machine) {
        case .allowed: services.handleHTTP(exchange)
        case .refused: refuse(Self.refusal(of: caller))
        case .allowedIf(let condition):
            ask(condition, about: caller, on: exchange.eventLoop) { [self] refusal in
                if let refusal { refuse(refusal) } else { services.handleHTTP(exchange) }
            }
        }
    }

    /// Plain callers still get in while a cluster is being secured.
    private var isOpenToAll: Bool { trust.stage < .closed }

    private func admits(_ event: RPCEvent, of call: RPCCall) -> Bool {
        switch standings[call] {
        case .admitted: return true
        case .waiting(let events) where events.count < Self.mostWaitingEvents:
            standings[call] = .waiting(events + [event])
        case .waiting: call.finish(code: .resourceExhausted, message: "too many requests came before the first answer")
        case nil: return call.isOpen && judge(call, beginningWith: event)
        }
        return false
    }

    private func judge(_ call: RPCCall, beginningWith event: RPCEvent) -> Bool {
        let token = call.header("token") ?? call.header("authorization")
        let caller = context.caller(certified: call.clientIdentity?.holder, token: token)
        let verdict = AgentAccess.judge(caller, calling: methods[call.method].path, on: trust.machine) {
            if case .message(_, let bytes) = event { Array(buffer: bytes) } else { [] }
        }
        switch isOpenToAll ? .allowed : verdict {
        case .allowed:
            standings[call] = .admitted
            return true
        case .refused:
            let refusal = Self.refusal(of: caller)
            call.finish(code: refusal.code, message: refusal.message)
        case .allowedIf(let condition):
            standings[call] = .waiting([event])
            ask(condition, about: caller, on: call.eventLoop) { [self] refusal in
                guard case .waiting(let events) = standings.removeValue(forKey: call), call.isOpen else { return }
                if let refusal { return call.finish(code: refusal.code, message: refusal.message) }
                standings[call] = .admitted
                services.handle(events)
                if methods[call.method].serverStreaming { review(call, of: caller, condition) }
            }
        }
        return false
    }

    /// Ends a stream when its condition no longer holds. It goes on while the store does not answer.
    private func review(_ call: RPCCall, of caller: Identity?, _ condition: AgentAccess.Condition) {
        call.eventLoop.assumeIsolated().scheduleTask(in: Self.reviewInterval) { [self] in
            guard call.isOpen else { return }
            ask(condition, about: caller, on: call.eventLoop) { [self] refusal in
                guard let refusal, refusal.code == .permissionDenied else { return review(call, of: caller, condition) }
                call.finish(code: refusal.code, message: refusal.message)
                services.handle([.cancelled(call)])
            }
        }
    }

    /// - Parameter completion: gets nil if the condition holds.
    private func ask(
        _ condition: AgentAccess.Condition, about caller: Identity?, on loop: any EventLoop,
        completion: @escaping (GRPCStatus?) -> Void
    ) {
        guard openQuestions < Self.mostQuestions else {
            return completion(GRPCStatus(.resourceExhausted, "the agent is busy checking other callers; ask again"))
        }
        openQuestions += 1
        let answer = loop.makeFutureWithTask { [conditions] in try await conditions.holds(condition) }
        answer.assumeIsolated().whenComplete { [self] result in
            openQuestions -= 1
            switch result {
            case .success(let holds): completion(holds ? nil : Self.refusal(of: caller))
            case .failure(let error):
                completion(GRPCStatus(.unavailable, "the agent cannot ask the store about this caller: \(error)"))
            }
        }
    }

    private static func refusal(of caller: Identity?) -> GRPCStatus {
        switch caller {
        case nil:
            GRPCStatus(.unauthenticated, "the cluster is secure; show a certificate from `gulpctl credentials new`")
        case .person(let name, _): GRPCStatus(.permissionDenied, "permission denied: user \(name) needs the role root")
        case let other?: GRPCStatus(.permissionDenied, "permission denied to \(other)")
        }
    }
}
