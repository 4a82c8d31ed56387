import EtcdAPI
import GRPC
import MemberRuntime
import NIOCore
import Replica
import SwiftProtobuf

@testable import StoreSimulation

/// Serves the part of etcd's API that the platform calls, for one member from its start to its crash. It stands in for the
/// module `EtcdServer`, which needs threads, and reads and writes the messages with that module's own code.
final class MemberFront: SimulatedServer {
    private static let requestTimeout = Microseconds.seconds(7)
    /// A member ends the calls that require a leader after this long without one.
    private static let leaderPatience = Microseconds.seconds(3)
    private static let operationLimit = 128

    let machine: Machine
    let life: MemberLife
    let store: StoreCluster
    /// The open calls. A stream has no deadline.
    private var calls: [(call: ServerCall, deadline: Microseconds?)] = []
    private var lastLed: Microseconds = 0

    var process: SimulatedProcess? { nil }
    var isListening: Bool { store.cluster.lives[life.place] === life }
    var isPaused: Bool { now < life.pausedUntil }
    private var now: Microseconds { Scheduler.shared.now }
    private var isSick: Bool { life.consensus.sickness != nil }
    private var hasLeader: Bool { life.consensus.leadership.leader != .none }

    init(_ life: MemberLife, on machine: Machine, store: StoreCluster) {
        self.life = life
        self.machine = machine
        self.store = store
    }

    func header(revision: Int64) -> ResponseHeader {
        ResponseHeader(
            clusterID: 0xc1, memberID: life.id.rawValue, revision: revision,
            term: life.consensus.leadership.term.rawValue)
    }

    func accept(_ call: ServerCall) {
        let method = call.path.split(separator: "/").last ?? ""
        if isSick, method != "Status" {
            return call.finish(RPCError(.unavailable, GRPCStatus.memberSick.message, origin: .refusedStream))
        }
        if call.requiresLeader, !hasLeader { return call.fail(.noLeader) }
        calls.append((call, method == "Watch" ? nil : now + Self.requestTimeout))
        if method == "Watch" { return WatchStream(call, at: self).begin() }
        call.onMessage = { [self] message in
            do throws(GRPCStatus) { try handle(method, message, call) } catch { call.fail(error) }
        }
    }

    /// Ends the calls that are overdue, or that this member cannot serve any more.
    func sweep() {
        guard isListening, !isPaused else { return }
        if hasLeader { lastLed = now }
        for (call, deadline) in calls {
            if let deadline, now > deadline { call.fail(.timedOut) }
            if deadline == nil, isSick { call.fail(.memberSick) }
            if call.requiresLeader, now - lastLed > Self.leaderPatience { call.fail(.noLeader) }
        }
        calls.removeAll { !$0.call.isOpen }
    }

    // MARK: Requests

    private func handle(_ method: Substring, _ message: ByteBuffer, _ call: ServerCall) throws(GRPCStatus) {
        let request: ClientRequest
        switch method {
        case "Range":
            let query = try RangeQuery(message: message)
            request = .read(.range(query), isSerializable: query.serializable)
        case "Put": request = .write(.put(try PutCommand(message: message)))
        case "DeleteRange": request = .write(.deleteRange(try DeleteRangeCommand(message: message)))
        case "Txn":
            let command = try TransactionCommand(message: message, operationsAtMost: Self.operationLimit)
            if let error = command.validate(maxTxnOps: Self.operationLimit) { throw GRPCStatus(error) }
            request = ClientRequest(command)
        case "LeaseGrant":
            let ttl = try decode(Etcdserverpb_LeaseGrantRequest.self, message).ttl
            request = .write(.leaseGrant(LeaseGrantCommand(id: Int64(store.nextNumber()), ttl: ttl)))
        case "LeaseRevoke":
            let lease = try decode(Etcdserverpb_LeaseRevokeRequest.self, message).id
            request = .write(.leaseRevoke(LeaseRevokeCommand(id: lease)))
        // The platform's client sends one renewal in each call.
        case "LeaseKeepAlive": request = .read(.renewLease(try decodeRenewal(message)), isSerializable: false)
        case "LeaseTimeToLive":
            let asked = try decode(Etcdserverpb_LeaseTimeToLiveRequest.self, message)
            request = .read(.timeToLive(asked.id, withKeys: asked.keys), isSerializable: false)
        case "Alarm": request = .read(.alarms, isSerializable: false)
        case "MemberList":
            let isLinearizable = try decode(Etcdserverpb_MemberListRequest.self, message).linearizable
            request = .read(.leases, isSerializable: !isLinearizable)
        case "Status": return call.respond(encoded(status))
        // No member has an authority's keys, so nothing is sealed, and machines need no tickets.
        case _ where call.path.hasPrefix("/gulp.Trust/"): throw GRPCStatus(.unimplemented, "unknown service")
        default: preconditionFailure("the simulated member does not serve \(call.path)")
        }
        call.onEnd = store.submit(request, to: life) { [self] reply in
            do throws(GRPCStatus) { try answer(request, reply, call) } catch { call.fail(error) }
        }
    }

    // MARK: Answers

    private func answer(_ request: ClientRequest, _ reply: ClientReply, _ call: ServerCall) throws(GRPCStatus) {
        var message = ByteBuffer()
        header(revision: reply.revision).write(into: &message)
        switch reply.content {
        case .dropped: throw .tooManyRequests
        case .lost: throw .timedOutWithLeader
        case .invalid(let error), .written(.failure(let error)), .read(.range(.failure(let error))),
            .read(.transaction(.failure(let error))):
            throw GRPCStatus(error)
        case .written(.success(.put(let result))): message.write(result)
        case .written(.success(.deleteRange(let result))): message.write(result)
        case .written(.success(.transaction(let result))), .read(.transaction(.success(let result))):
            message.write(result)
        case .written(.success(.leaseGrant(_, let lease, let ttl))): message.writeLease(lease, ttl: ttl)
        case .written(.success), .read(.alarms): break
        case .read(.range(.success(let result))): message.write(result)
        case .read(.renewed(let ttl)):
            guard case .read(.renewLease(let lease), _) = request else { throw .wrongAnswer }
            message.writeLease(lease, ttl: (try? ttl.get()) ?? 0)
        case .read(.timeToLive(let result)):
            let lease = try? result.get()
            message.writeLease(lease?.id ?? 0, ttl: lease?.ttl ?? -1)
            message.writeVarintField(4, UInt64(lease?.grantedTTL ?? 0))
            for key in lease?.keys ?? [] { message.writeBytesField(5, key) }
        // The list of leases is only asked for as the read that the list of members must wait for.
        case .read(.leases): message.writeImmutableBuffer(encoded(members))
        case .read: throw .wrongAnswer
        }
        call.respond(message)
    }

    private var members: Etcdserverpb_MemberListResponse {
        var response = Etcdserverpb_MemberListResponse()
        for (place, address) in store.memberAddresses.enumerated() {
            var member = Etcdserverpb_Member()
            member.id = store.cluster.ids[place].rawValue
            member.name = Machine.voters[place]
            member.clientUrls = ["http://\(address):\(Machine.storePort)"]
            response.members.append(member)
        }
        return response
    }

    private var status: Etcdserverpb_StatusResponse {
        var response = Etcdserverpb_StatusResponse()
        response.header = header(revision: life.apply.store.revision).message
        response.leader = life.consensus.leadership.leader.rawValue
        response.errors = isSick ? [GRPCStatus.memberSick.message] : []
        return response
    }

    private func encoded(_ message: some SwiftProtobuf.Message) -> ByteBuffer {
        ByteBuffer(bytes: (try? message.serializedBytes()) ?? [UInt8]())
    }
}

extension ServerCall {
    fileprivate var requiresLeader: Bool { metadata.contains { $0.0 == "hasleader" } }
}

extension ByteBuffer {
    /// Writes the two fields that all answers about a lease share.
    fileprivate mutating func writeLease(_ id: Int64, ttl: Int64) {
        writeVarintField(2, UInt64(id))
        writeVarintField(3, UInt64(bitPattern: ttl))
    }
}
