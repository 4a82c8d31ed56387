import EtcdClient
import GRPC
import NIOCore

/// A member's answer, or why there is none.
typealias Outcome = Result<ByteBuffer, GRPCStatus>

/// A request on its way to a member.
final class UpstreamCall {
    let method: ProxyMethod
    var isRepeatable: Bool
    /// Receives the messages of a stream, whose outcome then has no bytes.
    var onMessage: ((ByteBuffer, RPCRelayStream) -> Void)?
    /// Whether the request has the keys as the member stores them, so that no namespace is added.
    var hasMembersKeys = false
    /// Whether somebody still waits for the outcome.
    var isWanted: () -> Bool = { true }

    fileprivate var request: ByteBuffer
    fileprivate let metadata: CallMetadata
    fileprivate let completion: (Outcome) -> Void
    fileprivate let startedAt = NIODeadline.now()
    fileprivate var number = 0
    /// Nil while the call waits for a member.
    fileprivate var attempt: (link: MemberLink, stream: RPCRelayStream)?
    /// The attempt's stream, if it may serve the next renewal too.
    fileprivate var renewalStream: RenewalStreams.Stream?
    fileprivate var answer: ByteBuffer?

    init(
        _ method: ProxyMethod, _ request: ByteBuffer, _ metadata: CallMetadata, completion: @escaping (Outcome) -> Void
    ) {
        self.method = method
        self.request = request
        self.metadata = metadata
        self.completion = completion
        isRepeatable = method.isRepeatable
    }

    fileprivate var isRenewal: Bool { method.role == .keepAlive }

    /// The request's bytes and an allowance for the call, which keeps the number of calls below a member's limit.
    fileprivate var weight: Int { request.readableBytes + 2048 }
}

/// Sends requests to the current member. Reads move to the next member when that changes; writes never do.
final class Upstream {
    let monitor: MemberMonitor
    let namespace: Namespace?

    /// A member takes no more unfinished requests than this from one connection.
    private static let maxHeldBytes = 64 << 20

    private let patience: TimeAmount
    private var calls: [Int: UpstreamCall] = [:]
    private var lastNumber = 0
    private var heldBytes = 0
    private var isRefusing = false

    /// - Parameter patience: how long a call may wait for a member.
    init(_ monitor: MemberMonitor, namespace: Namespace?, patience: TimeAmount) {
        self.monitor = monitor
        self.namespace = namespace
        self.patience = patience
    }

    func ask(
        _ method: ProxyMethod, _ request: ByteBuffer, _ metadata: CallMetadata,
        while isWanted: @escaping () -> Bool = { true }, completion: @escaping (Outcome) -> Void
    ) {
        let call = UpstreamCall(method, request, metadata, completion: completion)
        call.isWanted = isWanted
        submit(call)
    }

    func submit(_ call: UpstreamCall) {
        do throws(GRPCStatus) {
            if isRefusing { throw call.method.statusAtStop }
            if let namespace, !call.hasMembersKeys {
                call.request = try namespace.request(call.request, to: call.method.rpc.path)
            }
            // Renewals have their own capacity, so that a flood of writes does not cost anybody a lease.
            let limit = Self.maxHeldBytes + (call.isRenewal ? Self.maxHeldBytes / 4 : 0)
            guard heldBytes + call.weight <= limit else { throw .tooManyRequests }
        } catch {
            return call.completion(.failure(error))
        }
        lastNumber += 1
        call.number = lastNumber
        calls[call.number] = call
        heldBytes += call.weight
        monitor.expectTicks()
        send(call)
    }

    /// Gives up a call whose client has gone. A short call runs on for a while, because a member limits a connection's resets.
    func withdraw(_ call: UpstreamCall) {
        call.isWanted = { false }
        if call.attempt == nil || call.method.isLong { complete(call, .failure(GRPCStatus(.cancelled))) }
    }

    /// Fails the calls that wait for a member, and all later calls.
    func refuseCalls() {
        isRefusing = true
        for call in calls.values where call.attempt == nil { complete(call, .failure(call.method.statusAtStop)) }
    }

    func linkChanged() {
        let movable = calls.values.filter { $0.attempt == nil || $0.isRepeatable }.sorted { $0.number < $1.number }
        for call in movable { endAttempt(of: call) }
        // Renewals go first, because their leases are running out.
        for call in movable.filter(\.isRenewal) + movable.filter({ !$0.isRenewal }) { send(call) }
    }

    /// Whether a tick has nothing to do.
    var isQuiet: Bool { calls.isEmpty }

    func tick(_ now: NIODeadline) {
        for call in calls.values {
            let age = now - call.startedAt
            if age > patience, !call.isWanted() {
                // etcd holds a call for ever if its token names a log index of the future.
                complete(call, .failure(.connectionLost))
            } else if let attempt = call.attempt {
                if !call.method.isLong, age > monitor.pace.lateAfter, attempt.link === monitor.link {
                    doubtMember(for: call)
                }
            } else if call.metadata.requiresLeader, monitor.isLeaderless(now) {
                complete(call, .failure(.noLeader))
            } else if age > patience {
                complete(call, .failure(.noMember))
            }
        }
    }

    private func send(_ call: UpstreamCall) {
        guard let link = monitor.link else {
            // The delay before reconnecting leaves a node's own lease enough time. If its renewals cut the delay short, all
            // proxies would reconnect at once.
            if !(call.isRenewal && call.metadata.isInBackground) { monitor.hurry() }
            return
        }
        let receiver: (RPCRelayStream.Event) -> Void = { [self] event in
            switch event {
            case .message(let message): receive(message, of: call)
            case .end(let error): attemptEnded(call, on: link, error)
            }
        }
        let stream: RPCRelayStream?
        if call.isRenewal, call.metadata.isInBackground {
            let key = RenewalStreams.Key(request: call.request, metadata: call.metadata)
            call.renewalStream = link.renewalStreams.stream(for: key, receiver: receiver)
            stream = call.renewalStream?.relay
        } else {
            stream = link.client.relay(path: call.method.rpc.path, metadata: call.metadata.fields, receiver: receiver)
        }
        // No stream could be opened, so the request was not sent. Even a write can safely wait for the next member.
        guard let stream else {
            call.renewalStream = nil
            return monitor.lose(link)
        }
        call.attempt = (link, stream)
        link.openCalls += 1
        stream.send(call.request)
        if call.renewalStream == nil { stream.finish() }
    }

    private func doubtMember(for call: UpstreamCall) {
        if !call.metadata.isInBackground { monitor.hurry() }
        monitor.check()
    }

    private func receive(_ message: ByteBuffer, of call: UpstreamCall) {
        guard let attempt = call.attempt else { return }
        do {
            let message = try namespace?.answer(message, from: call.method.rpc.path) ?? message
            if let onMessage = call.onMessage { return onMessage(message, attempt.stream) }
            attempt.link.recordRevision(message.headerRevision)
            call.answer = message
            if let stream = call.renewalStream.take() {
                call.attempt = nil
                attempt.link.openCalls -= 1
                attempt.link.renewalStreams.release(stream, answer: message)
                monitor.readNote(in: message, from: attempt.link, askedAt: call.startedAt)
                complete(call, .success(message))
            }
        } catch {
            complete(call, .failure(error))
        }
    }

    private func attemptEnded(_ call: UpstreamCall, on link: MemberLink, _ error: RPCError?) {
        guard let error else {
            let answer = call.onMessage == nil ? call.answer : ByteBuffer()
            return complete(call, answer.map { .success($0) } ?? .failure(.badAnswer))
        }
        // A status cannot carry the origin, so a reset is passed on as etcd's error for an unknown outcome.
        let status = error.origin == .reset ? .connectionLost : GRPCStatus(error.code, error.message)
        guard error.isLossOfMember else {
            if error.code == .unavailable { doubtMember(for: call) }
            return complete(call, .failure(status))
        }
        if error.origin == .refusedStream, !isRefusing {
            // The member has not begun the call, so even a write may wait for the next one.
            endAttempt(of: call)
            return link === monitor.link ? monitor.lose(link) : send(call)
        }
        monitor.lose(link)
        if !call.isRepeatable || isRefusing || .now() - call.startedAt > patience {
            let isLogin = call.method.audience == .peopleLoggingIn
            complete(call, .failure(isLogin || error.isStopOfMember ? call.method.statusAtStop : .connectionLost))
        }
    }

    private func endAttempt(of call: UpstreamCall) {
        guard let attempt = call.attempt.take() else { return }
        attempt.stream.cancel()
        call.renewalStream = nil
        attempt.link.openCalls -= 1
        call.answer = nil
    }

    private func complete(_ call: UpstreamCall, _ outcome: Outcome) {
        guard calls.removeValue(forKey: call.number) != nil else { return }
        endAttempt(of: call)
        heldBytes -= call.weight
        call.completion(outcome)
    }
}

extension GRPCStatus {
    static let noMember = GRPCStatus(.unavailable, "gulpd proxy: no member of the cluster answers")
    static let badAnswer = GRPCStatus(.internal, "gulpd proxy: the member's answer is not valid")
    /// etcd's error for a request whose outcome is unknown. Its clients do not repeat a write after it.
    static let connectionLost = GRPCStatus(
        .unavailable, "etcdserver: request timed out, possibly due to connection lost")
}

extension RPCError {
    /// Whether the connection has failed or its member is stopping.
    var isLossOfMember: Bool { code == .unavailable && (!isFromStore || isStopOfMember) }

    fileprivate var isStopOfMember: Bool { [.serverStopped, .loginInterrupted].contains(GRPCStatus(code, message)) }
}
