import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import NIOCore
import Replica
import Synchronization
import Trust
import TrustService

/// `gulp.Trust`: passes each call, with its verified caller, to the member's `TrustAuthority`.
///
/// The authority is a client of this member, so it works on a task and never on the event loop.
final class AuthorityService: APIService {
    static var methods: [ServiceMethod<AuthorityService>] {
        TrustMethod.allCases.map { method in
            let handler = { (service: AuthorityService) -> MessageHandler in
                { message, call throws(GRPCStatus) in try service.begin(method, message, call) }
            }
            return ServiceMethod(method.path, handler, needs: method.isOpen ? .nothing : .rightsOfRequest)
        }
    }

    private typealias Outcome = Result<[UInt8], GRPCStatus>

    private final class Job: Sendable {
        let isCancelled = Mutex(false)
    }

    /// The limit for one event loop. The authority limits the calls that need no identity itself.
    private static let mostJobs = 4096

    private let calls: PendingCalls
    private var jobs: [RPCCall: (job: Job, task: Task<Void, Never>)] = [:]
    private var isStopped = false

    init(_ calls: PendingCalls) { self.calls = calls }

    private func begin(_ method: TrustMethod, _ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        guard let authority = calls.authority else { throw GRPCStatus(.unimplemented, "\(TrustRefusal.notSecure)") }
        guard !isStopped else { throw .serverStopped }
        guard jobs.count < Self.mostJobs else { throw .tooManyRequests }
        let caller = method.isOpen ? TrustCaller(identity: nil, isRoot: false) : try caller(of: call)
        // One byte more than the limit is enough for the authority's refusal.
        let request = Array(
            try decode(Google_Protobuf_BytesValue.self, message).value.prefix(TrustAuthority.maxRequestBytes + 1))
        let job = Job()
        let conclude = NIOLoopBound(
            { [weak self] (outcome: Outcome) -> Void in self?.conclude(call, outcome) }, eventLoop: call.eventLoop)
        let task = Task { @Sendable in
            let outcome = await AuthorityService.ask(authority, method, request, caller)
            // Hold the lock until `execute` has returned. Otherwise a stopping member could cancel the job and shut the
            // event loop down between the check of `isCancelled` and that call.
            job.isCancelled.withLock { if !$0 { conclude.eventLoop.execute { conclude.value(outcome) } } }
        }
        jobs[call] = (job, task)
    }

    /// Returns the call's identity and rights. An unidentified caller is never root for this service, even while a cluster
    /// that is being secured has logins off and serves it all other calls.
    private func caller(of call: RPCCall) throws(GRPCStatus) -> TrustCaller {
        let caller = calls.access.lastingCaller(of: call)
        let identity = calls.access.identity(of: call)
        guard calls.access.isEnabled else { return TrustCaller(identity: identity, isRoot: caller == .member) }
        try calls.access.check(.status, by: caller)
        let state = calls.access.state
        let permits = { @Sendable (request: AccessRequest) in
            state.refusal(of: request, by: caller, leases: LeaseTable()) == nil
        }
        return TrustCaller(identity: identity, isRoot: permits(.auth(.enable))) { range in
            permits(.range(RangeQuery(key: range.key, rangeEnd: range.end)))
        }
    }

    private static func ask(
        _ authority: TrustAuthority, _ method: TrustMethod, _ request: [UInt8], _ caller: TrustCaller
    ) async -> Outcome {
        do {
            return .success(try await authority.answer(method, request: request, from: caller))
        } catch let error as EtcdError {
            return .failure(GRPCStatus(error.code, error.message))
        } catch {
            return .failure(GRPCStatus(.internal, "the authority has failed: \(error)"))
        }
    }

    private func conclude(_ call: RPCCall, _ outcome: Outcome) {
        guard jobs.removeValue(forKey: call) != nil else { return }
        switch outcome {
        case .success(let bytes): call.respond(Google_Protobuf_BytesValue(Data(bytes)))
        case .failure(let status): call.finish(status)
        }
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        if let (job, task) = jobs.removeValue(forKey: call) {
            job.isCancelled.withLock { $0 = true }
            task.cancel()
        }
        if let status { call.finish(status) }
    }

    func endAll(_ status: GRPCStatus) {
        isStopped = true
        for call in jobs.keys { end(call, status) }
    }
}
