import EtcdAPI
import Foundation
import GRPC
import NIOCore
import Replica

/// A procedure under way, and what it waits for.
struct RunningProcedure {
    var procedure: any Procedure
    /// All steps are made in this caller's name.
    var caller: Caller
    /// True while a proposal waits for its answer.
    var isProposing = false
    /// True if the client left during a proposal. The proposal's answer decides what must be undone.
    var isAbandoned = false
    var watch: WatchID?
    /// The token of the latest watch that was requested. Earlier watches are no longer wanted.
    var watchToken: UInt64 = 0
    var renewal = Renewal.due(at: 0)

    enum Renewal: Equatable {
        case due(at: Int64)
        case asked
    }
}

extension PendingCall {
    /// Whether this request renews a procedure's lease. No other request of a procedure has a lease as its detail.
    fileprivate var isRenewal: Bool { if case .lease = detail { true } else { false } }
}

/// Performs the procedures of one event loop. Their requests join the loop's other requests in ``PendingCalls``.
final class ProcedureRunner {
    private let calls: PendingCalls
    private var procedures: [RPCCall: RunningProcedure] = [:]
    private var watches: [WatchID: RPCCall] = [:]
    /// The watches that the apply stage has not created yet, by token.
    private var watchCreations: [UInt64: RPCCall] = [:]

    init(_ calls: PendingCalls) { self.calls = calls }

    func start(_ procedure: some Procedure, for call: RPCCall) throws(GRPCStatus) {
        let caller = calls.access.lastingCaller(of: call)
        if calls.access.isEnabled, let request = procedure.standingRequest {
            try calls.access.check(request, by: caller)
        }
        var running = RunningProcedure(procedure: procedure, caller: caller)
        let steps = running.procedure.begin()
        procedures[call] = running
        perform(steps, of: call)
    }

    private func caller(of call: RPCCall) -> Caller { calls.access.recordable(procedures[call]?.caller ?? .anonymous) }

    /// Returns the error for a caller who has lost the right to wait.
    private func revocation(of running: RunningProcedure) -> AuthError? {
        guard calls.access.isEnabled, let request = running.procedure.standingRequest else { return nil }
        return calls.access.refusal(of: request, by: running.caller.ofRunningStream)
    }

    private func perform(_ steps: [ProcedureStep], of call: RPCCall) {
        for step in steps {
            switch step {
            case .propose(let command):
                do throws(GRPCStatus) {
                    try calls.propose(.store(command), by: caller(of: call), for: call, requestBytes: 1)
                    procedures[call]?.isProposing = true
                } catch {
                    end(call, error)
                }
            case .read(let transaction):
                calls.read(.transaction(transaction, mayEncode: false), for: call, as: caller(of: call))
            case .watch(let request): watch(request, for: call)
            case .send(let answer, let revision):
                send(answer, calls.header(revision: revision), to: call)
            case .respond(let answer, let revision):
                stopWatch(of: call)
                procedures[call] = nil
                send(answer, calls.header(revision: revision), to: call)
                call.finish(.ok)
            // etcd's lock and election services are clients of the store, and pass its errors on as `unknown`.
            case .fail(let text): end(call, GRPCStatus(.unknown, text))
            }
        }
    }

    /// Writes one message of a procedure's method.
    private func send(_ answer: ProcedureAnswer, _ header: ResponseHeader, to call: RPCCall) {
        let message: any SwiftProtobuf.Message
        switch answer {
        // The answers to Unlock, Proclaim and Resign hold only a header, so one type serves all three.
        case .nothing: message = V3lockpb_UnlockResponse.with { $0.header = header.message }
        case .lock(let key):
            message = V3lockpb_LockResponse.with {
                $0.header = header.message
                $0.key = Data(key)
            }
        case .campaign(let leader):
            message = V3electionpb_CampaignResponse.with {
                $0.header = header.message
                $0.leader = leader
            }
        case .leader(let record):
            message = V3electionpb_LeaderResponse.with {
                $0.header = header.message
                $0.kv = record
            }
        }
        guard let bytes: [UInt8] = try? message.serializedBytes() else { return }
        call.send { $0.writeBytes(bytes) }
    }

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body) {
        let call = waiting.call
        guard var running = procedures[call] else { return }
        switch body {
        case _ where waiting.isRenewal: renewed(call, body)
        case .command(.success(let result)):
            running.isProposing = false
            running.caller = running.caller.ofRunningStream
            let steps = running.procedure.received(result)
            procedures[call] = running
            if running.isAbandoned { withdraw(call) } else { perform(steps, of: call) }
        case .command(.failure(let error)): end(call, GRPCStatus(.unknown, error.message))
        case .failed, .refused: end(call, GRPCStatus(.unknown, body.failure.message))
        default: end(call, .wrongAnswer)
        }
        calls.submit()
    }

    // MARK: Ends

    /// Ends the call, and undoes what it did so far.
    /// - Parameter status: nil when the call has ended already.
    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        if procedures[call] != nil {
            stopWatch(of: call)
            if status == nil, procedures[call]?.isProposing == true {
                procedures[call]?.isAbandoned = true
            } else {
                withdraw(call)
            }
        }
        if let status { call.finish(status) }
    }

    /// Ends all calls and undoes nothing. A member that stops cannot propose any more. A sick member's proposal could
    /// come so late that it deletes the key of a lock that the client has taken through another member.
    func endAll(_ status: GRPCStatus) {
        for call in procedures.keys {
            stopWatch(of: call)
            call.finish(status)
        }
        procedures.removeAll()
    }

    private func withdraw(_ call: RPCCall) {
        guard let running = procedures.removeValue(forKey: call),
            let command = running.procedure.withdrawal
        else { return }
        // Nobody waits for this answer. If the proposal is lost, the key goes when its lease expires.
        // The member makes it, because a caller who has lost its right must leave the queue too.
        try? calls.propose(.store(command), by: .member, for: call, requestBytes: 1)
    }

    /// Renews the leases of waiting callers, as etcd's sessions do. Ends streams that require a leader if there is
    /// none.
    func sweep(now: Int64, isLeaderless: Bool) {
        for (call, running) in procedures where !running.isAbandoned {
            if isLeaderless, APITable.methods[call.method].isServerStream, call.requiresLeader {
                end(call, .noLeader)
            } else if running.watch != nil, let error = revocation(of: running) {
                end(call, GRPCStatus(.unknown, error.message))
            } else if case .due(let time) = running.renewal, time <= now, running.procedure.lease != 0 {
                procedures[call]?.renewal = .asked
                let lease = running.procedure.lease
                calls.read(.leaseKeepAlive(lease), for: call, .onLeader, .lease(lease), as: caller(of: call))
            }
        }
    }

    /// Schedules the next renewal; a failed one is repeated at the next sweep. If the lease is gone its key is gone
    /// too, which the procedure notices when it next reads the queue.
    private func renewed(_ call: RPCCall, _ body: LoopAnswer.Body) {
        var pause: Int64 = 0
        if case .keepAlive(let ttl) = body { pause = (ttl ?? QueueProcedure.sessionTTL) * 1_000_000_000 / 3 }
        procedures[call]?.renewal = .due(at: monotonicNanoseconds() + pause)
    }

    /// Handles a procedure's request that got no answer in time.
    func giveUp(_ waiting: PendingCall, _ status: GRPCStatus) {
        if waiting.isRenewal { renewed(waiting.call, .failed(status)) } else { end(waiting.call, status) }
    }

    // MARK: Watches

    private func watch(_ request: WatchRequest, for call: RPCCall) {
        stopWatch(of: call)
        var request = request
        request.caller = procedures[call]?.caller ?? .anonymous
        let token = calls.nextWatchNumber()
        procedures[call]?.watchToken = token
        watchCreations[token] = call
        calls.member.watch(.create(WatchPlace(loop: calls.loop, stream: token), token: token, request))
    }

    private func stopWatch(of call: RPCCall) {
        procedures[call]?.watchToken = 0
        guard let watch = procedures[call]?.watch else { return }
        procedures[call]?.watch = nil
        watches[watch] = nil
        calls.member.watch(.cancel([watch]))
    }

    func deliver(_ outputs: [WatchOutput]) {
        guard !watches.isEmpty || !watchCreations.isEmpty else { return }
        for output in outputs { deliver(output) }
    }

    private func deliver(_ output: WatchOutput) {
        switch output {
        case .created(let token, let outcome, let revision):
            guard let call = watchCreations.removeValue(forKey: token) else { return }
            switch outcome {
            case .success(let watch) where procedures[call]?.watchToken == token:
                procedures[call]?.watch = watch
                watches[watch] = call
            case .success(let watch): calls.member.watch(.cancel([watch]))
            case .failure(.auth(let error)): endForbidden(call, error)
            case .failure: observed(call, [], revision)
            }
        case .delivery(let delivery):
            guard let call = watches[delivery.watch] else { return }
            if case .events(let events) = delivery.content {
                observed(call, events.compactMap { try? Mvccpb_Event(serializedBytes: $0) }, delivery.revision)
                pauseIfBehind(call, delivery.watch)
            } else {
                // A compaction has cancelled the watch, so the procedure reads the queue again.
                watches[delivery.watch] = nil
                procedures[call]?.watch = nil
                observed(call, [], delivery.revision)
            }
        case .ended(let ended, _): if let call = watches[ended.watch] { endForbidden(call, ended.reason) }
        case .refused, .quiet, .progress: return
        }
    }

    private func observed(_ call: RPCCall, _ events: [Mvccpb_Event], _ revision: Int64) {
        guard var running = procedures[call] else { return }
        if let error = revocation(of: running) { return endForbidden(call, error) }
        let steps = running.procedure.observed(events, revision: revision)
        procedures[call] = running
        perform(steps, of: call)
        calls.submit()
    }

    private func endForbidden(_ call: RPCCall, _ error: AuthError) {
        end(call, GRPCStatus(.unknown, error.message))
        calls.submit()
    }

    private func pauseIfBehind(_ call: RPCCall, _ watch: WatchID) {
        guard call.bufferedBytes > WatchService.largestBacklog, watches[watch] != nil else { return }
        calls.member.watch(.pause([watch]))
        call.whenDrained { [unowned self] in calls.member.watch(.resume([watch])) }
    }
}
