import GRPC
import NIOCore
import Replica
import V2API

/// Routes the calls of one event loop to their services, and the member's answers back to those services.
final class CallRouter: RPCLoopService {
    let calls: PendingCalls
    let healthPages: HealthPages
    let v2: V2Service?
    private let services: [any APIService]
    /// Indexed by `RPCCall.method`.
    private let routes: [Route]
    private var loopCalls: RPCLoopCalls?
    private var held: HeldMessages

    init(_ calls: PendingCalls, v2: V2Service?) {
        self.calls = calls
        self.v2 = v2
        healthPages = HealthPages(calls)
        held = HeldMessages(calls)
        services = APITable.services.map { $0.init(calls) }
        routes = services.flatMap(\.routes)
    }

    // MARK: From the connections

    func began(on calls: RPCLoopCalls) { loopCalls = calls }

    func handle(_ batch: [RPCEvent]) {
        var soleCaller: ObjectIdentifier?
        if calls.isEmpty, batch.count == 1, case .message(let call, _) = batch[0] { soleCaller = call.connection }
        calls.member.recordCalls(from: soleCaller)
        calls.access.refresh()
        for event in batch where held.isEmpty || !queueBehindHeld(event) { handle(event, isFinal: false) }
        calls.submit()
    }

    /// - Parameter isFinal: true if a refusal by the access function counts at once; see ``HeldMessages``.
    private func handle(_ event: RPCEvent, isFinal: Bool) {
        switch event {
        case .message(let call, let message): handle(message, of: call, isFinal: isFinal)
        case .requestEnd(let call): service(of: call).requestsEnded(call)
        case .cancelled(let call): service(of: call).end(call, nil)
        }
    }

    private func handle(_ message: ByteBuffer, of call: RPCCall, isFinal: Bool) {
        let route = routes[call.method]
        do {
            try Admission.check(message, of: call, to: route, calls, isFinal: isFinal)
            try route.handle(message, call)
            _ = calls.access.endMessage()
        } catch {
            guard calls.access.endMessage() else { return route.service.end(call, error) }
            if isFinal, calls.leadership.leader == .none, calls.access.caller(of: call).principal != nil {
                // This member may have missed an assignment. The client must try another, and not give up.
                route.service.end(call, .noLeader)
            } else if isFinal, calls.leadership.leader == .none, call.requiresLeader {
                // Without a leader this member may have missed the caller's login, and a refusal would end a watch
                // permanently.
                route.service.end(call, .loginInterrupted)
            } else if isFinal {
                route.service.refuse(call, error)
            } else if !held.hold(.message(call, message), of: call) {
                handle(message, of: call, isFinal: true)
            }
        }
    }

    /// Keeps the order of a stream that has a held message. Returns false if the event is to be handled now.
    private func queueBehindHeld(_ event: RPCEvent) -> Bool {
        if case .cancelled(let call) = event {
            _ = held.releaseAll(of: call)
            return false
        }
        guard held.append(event, of: event.call) else { return false }
        if held.isFull { handleReleased(held.releaseAll(of: event.call)) }
        return true
    }

    private func handleReleased(_ events: ArraySlice<RPCEvent>) {
        for event in events where event.call.isOpen { handle(event, isFinal: true) }
    }

    private func service(of call: RPCCall) -> any APIService { routes[call.method].service }

    // MARK: From the member

    /// Handles all that one turn of a stage has for this loop.
    func deliver(_ batch: LoopBatch) {
        calls.access.refresh()
        var hasReleased = false
        if let leadership = batch.leadership {
            calls.setLeader(leadership)
            for service in services { service.leaderChanged() }
            if leadership.leader == .none { healthPages.failLinearizableProbes(.noLeader) }
        }
        if batch.healthChanged { followHealth() }
        for answer in batch.answers {
            if case .underWay = answer.body {
                calls.liftTimeout(of: answer.call)
            } else if let waiting = calls.remove(answer.call) {
                if let refusal = calls.settleRoom(of: waiting, answer.body) {
                    waiting.call.finish(refusal)
                } else {
                    service(of: waiting.call).answer(waiting, answer.body, calls.header(revision: answer.revision))
                }
                if calls.isWritingInline { waiting.call.flush() }
            } else if let call = held.call(waitingFor: answer.call) {
                handleReleased(held.releaseCovered(of: call))
                hasReleased = true
            } else {
                healthPages.answer(answer)
            }
        }
        if !batch.watches.isEmpty { for service in services { service.deliver(batch.watches) } }
        // The answer to a renewal lets the next one of its stream go.
        if hasReleased || calls.hasLeaderReads { calls.submit() }
    }

    /// Sends the clients to the other members while this one is sick, as if it had died.
    private func followHealth() {
        let isSick = calls.member.status.sickness != nil
        guard isSick != calls.isSick else { return }
        calls.isSick = isSick
        guard isSick else {
            loopCalls?.serveClientsAgain()
            return
        }
        let refuses = { [methods = APITable.methods] (method: Int, isOfOwnProcess: Bool) in
            !Admission.sickMemberServes(methods[method], isOfOwnProcess: isOfOwnProcess)
        }
        loopCalls?.turnClientsAway(refusing: refuses)
        for service in services { service.turnStreamsAway() }
        for waiting in calls.withdraw(where: { refuses($0.call.method, false) }) {
            service(of: waiting.call).giveUp(waiting, .memberSick)
        }
        healthPages.failLinearizableProbes(.memberSick)
        calls.submit()
    }

    // MARK: Ends

    /// Runs a few times a second. Ends calls that have waited too long, and those that require a leader if there is
    /// none.
    func sweep(now: Int64) {
        calls.access.refresh()
        let limit = now - Int64(calls.member.configuration.requestTimeoutMilliseconds) * 1_000_000
        for waiting in calls.withdraw(where: { $0.startedAt < limit }) {
            service(of: waiting.call).giveUp(waiting, calls.timeoutStatus(of: waiting))
        }
        healthPages.failProbes(.timedOut, startedBefore: limit)
        for call in held.calls(heldBefore: calls.leadership.leader == .none ? .max : limit) {
            handleReleased(held.releaseAll(of: call))
        }
        // The calls that were ended above may have queued clean-up proposals. Submit those now, because `withdraw` below
        // takes back only proposals that the member has received.
        calls.submit()
        let isLeaderless = calls.isLeaderless(now: now)
        if isLeaderless {
            loopCalls?.endSilent(
                withHeader: "hasleader", "true", code: GRPCStatus.noLeader.code, message: GRPCStatus.noLeader.message)
            for waiting in calls.withdraw(where: \.call.requiresLeader) {
                service(of: waiting.call).giveUp(waiting, .noLeader)
            }
        }
        for service in services { service.sweep(now: now, isLeaderless: isLeaderless) }
        calls.submit()
    }

    /// Ends the calls that would not end soon by themselves, because the member stops.
    func endStreams() { for service in services { service.endAll(.serverStopped) } }

    /// Ends all calls, because the member stops.
    func finishAll() {
        endStreams()
        for waiting in calls.removeAll() { waiting.call.finish(.serverStopped) }
        for call in held.calls(heldBefore: .max) {
            _ = held.releaseAll(of: call)
            call.finish(.serverStopped)
        }
        healthPages.failProbes(.serverStopped)
    }
}
