import EtcdAPI
import Foundation
import GRPC
import NIOCore
import Replica

import struct EtcdClient.RenewalGrid

/// A `LeaseKeepAlive` stream: requests are answered one after the other, in order, as etcd does.
private final class KeepAliveStream {
    let call: RPCCall
    /// Whether the call has the header of background renewals.
    let wantsBackground: Bool
    /// The leases that wait behind the renewal in progress.
    var queue = CircularBuffer<Int64>()
    /// When the renewal in progress was begun; nil if there is none.
    var askedAt: Int64?
    /// The shortest TTL among the stream's answers, in seconds.
    var shortestTTL: Int64?
    /// The client will send no more; the stream ends after the last answer.
    var requestsEnded = false
    /// Set at the first answer if the client has sent ``RenewalNote/header``. Its later renewals are gathered.
    var isInBackground = false

    init(_ call: RPCCall) {
        self.call = call
        wantsBackground = call.withHeader(RenewalNote.header) { _ in true } ?? false
    }
}

/// `etcdserverpb.Lease`.
final class LeaseService: APIService {
    static var methods: [ServiceMethod<LeaseService>] {
        [
            .init(
                "/etcdserverpb.Lease/LeaseGrant", leaseGrant, needs: .rightsOfRequest,
                json: (["lease/grant"], Etcdserverpb_LeaseGrantRequest.self, Etcdserverpb_LeaseGrantResponse.self)),
            .init(
                "/etcdserverpb.Lease/LeaseRevoke", leaseRevoke, needs: .rightsOfRequest,
                json: (
                    ["lease/revoke", "kv/lease/revoke"], Etcdserverpb_LeaseRevokeRequest.self,
                    Etcdserverpb_LeaseRevokeResponse.self
                )),
            .init(
                "/etcdserverpb.Lease/LeaseKeepAlive", leaseKeepAlive, .bidirectional, needs: .rightsOfRequest,
                json: (
                    ["lease/keepalive"], Etcdserverpb_LeaseKeepAliveRequest.self,
                    Etcdserverpb_LeaseKeepAliveResponse.self
                )),
            .init(
                "/etcdserverpb.Lease/LeaseTimeToLive", leaseTimeToLive, needs: .rightsOfRequest,
                json: (
                    ["lease/timetolive", "kv/lease/timetolive"], Etcdserverpb_LeaseTimeToLiveRequest.self,
                    Etcdserverpb_LeaseTimeToLiveResponse.self
                )),
            .init(
                "/etcdserverpb.Lease/LeaseLeases", leaseLeases, needs: .rightsOfRequest,
                json: (
                    ["lease/leases", "kv/lease/leases"], Etcdserverpb_LeaseLeasesRequest.self,
                    Etcdserverpb_LeaseLeasesResponse.self
                )),
        ]
    }

    private let calls: PendingCalls
    private var keepAliveStreams: [ObjectIdentifier: KeepAliveStream] = [:]
    /// The background renewals that wait for others, so that they share one round of the quorum.
    private var gathered: [(call: RPCCall, lease: Int64)] = []
    private var lag = LagGauge()
    private var lastDigest: (members: [MemberAttributes], digest: Int64)?

    init(_ calls: PendingCalls) { self.calls = calls }

    /// The shortest TTL that is granted: 1.5 election timeouts, rounded up to seconds.
    private var minimumTTL: Int64 {
        Int64((3 * calls.member.configuration.electionTimeoutMilliseconds / 2 + 999) / 1_000)
    }

    private func leaseGrant(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_LeaseGrantRequest.self, message)
        guard request.ttl <= LeaseTable.maximumTTL else { throw .leaseTTLTooLarge }
        // A lease has no owner, so a header marks the platform's. Agents and engines need leases in a full store too.
        let isOfPlatform =
            call.header(Platform.header) != nil && calls.access.caller(of: call).principal?.isComponent != true
        // Choose the id and apply the minimum TTL before proposing, because every member must grant the same lease
        // whatever its own election timeout.
        let id = request.id != 0 ? request.id : Int64.random(in: 1...Int64.max)
        let command = LeaseGrantCommand(id: id, ttl: max(request.ttl, minimumTTL))
        try calls.proposeIfRoom(
            .leaseGrant(command), for: call, requestBytes: message.readableBytes,
            reserve: isOfPlatform ? .whole : .nothing)
    }

    private func leaseRevoke(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_LeaseRevokeRequest.self, message)
        try calls.propose(
            .leaseRevoke(LeaseRevokeCommand(id: request.id)), for: call,
            requestBytes: message.readableBytes)
    }

    private func leaseTimeToLive(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_LeaseTimeToLiveRequest.self, message)
        let lease = request.id
        calls.read(.leaseTimeToLive(lease, withKeys: request.keys), for: call, .onLeader, .lease(lease))
    }

    private func leaseLeases(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_LeaseLeasesRequest.self, message)
        calls.read(.leases, for: call)
    }

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        switch (body, waiting.detail) {
        case (.command(.success(let result)), _): waiting.call.respond(result, header)
        case (.leases(let leases), _): answerLeases(waiting.call, leases, header)
        case (.timeToLive(let lease), .lease(let id)): answerTimeToLive(waiting.call, id, lease, header)
        case (.keepAlive(let ttl), .lease(let id)): answerKeepAlive(waiting.call, id, ttl, header)
        default: end(waiting.call, body.failure)
        }
    }

    private func answerLeases(_ call: RPCCall, _ leases: [Int64], _ header: ResponseHeader) {
        var response = Etcdserverpb_LeaseLeasesResponse()
        response.header = header.message
        response.leases = leases.map { lease in
            var status = Etcdserverpb_LeaseStatus()
            status.id = lease
            return status
        }
        call.respond(response)
    }

    private func answerTimeToLive(_ call: RPCCall, _ id: Int64, _ lease: LeaseTimeToLive?, _ header: ResponseHeader) {
        var response = Etcdserverpb_LeaseTimeToLiveResponse()
        response.header = header.message
        response.id = id
        // A lease that is gone is no error: its TTL is -1.
        response.ttl = lease?.ttl ?? -1
        response.grantedTtl = lease?.grantedTTL ?? 0
        response.keys = lease?.keys.map { Data($0) } ?? []
        call.respond(response)
    }

    // MARK: Keep-alive

    /// The limit for one stream. It is high because a client may renew a hundred thousand leases at once.
    private static let mostWaitingKeepAlives = 1 << 20
    /// Allows for the differences between the nodes' clocks.
    private static let gatheringTime = Duration.milliseconds(60)
    /// The longest time for which a renewal is held. It is half of the 500 ms after which a proxy may count an answer as
    /// late and suspect its member.
    private static let longestGathering = Duration.milliseconds(250)

    private func leaseKeepAlive(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let lease = try decodeRenewal(message)
        // A late message of an ended stream must not start a new stream.
        guard call.isOpen else { return }
        let stream = keepAliveStream(of: call)
        guard stream.queue.count < Self.mostWaitingKeepAlives else { throw .tooManyRequests }
        stream.queue.append(lease)
        askNext(of: stream, call)
    }

    func requestsEnded(_ call: RPCCall) {
        let stream = keepAliveStream(of: call)
        stream.requestsEnded = true
        askNext(of: stream, call)
    }

    private func keepAliveStream(of call: RPCCall) -> KeepAliveStream {
        if let stream = keepAliveStreams[call.identity] { return stream }
        let stream = KeepAliveStream(call)
        keepAliveStreams[call.identity] = stream
        return stream
    }

    private func askNext(of stream: KeepAliveStream, _ call: RPCCall) {
        guard stream.askedAt == nil else { return }
        guard let lease = stream.queue.popFirst() else {
            if stream.requestsEnded { end(call, .ok) }
            return
        }
        stream.askedAt = monotonicNanoseconds()
        if stream.isInBackground, stream.queue.isEmpty { return gather(lease, for: call) }
        calls.read(.leaseKeepAlive(lease), for: call, .onLeader, .lease(lease))
    }

    /// Holds a background renewal until shortly after the next instant of `RenewalGrid`, at which the nodes send theirs. All
    /// event loops and members then ask the leader together, and share one round of the quorum.
    private func gather(_ lease: Int64, for call: RPCCall) {
        gathered.append((call, lease))
        guard gathered.count == 1 else { return }
        let wait = min(RenewalGrid.time(untilAfterBeat: Self.gatheringTime), Self.longestGathering)
        call.eventLoop.assumeIsolated().scheduleTask(in: .microseconds(Int64(wait / .microseconds(1)))) { [self] in
            calls.access.refresh()
            for (call, lease) in exchange(&gathered, with: []) where hasStream(call) {
                calls.read(.leaseKeepAlive(lease), for: call, .onLeader, .lease(lease))
            }
            calls.submit()
        }
    }

    private func answerKeepAlive(_ call: RPCCall, _ id: Int64, _ ttl: Int64?, _ header: ResponseHeader) {
        guard let stream = keepAliveStreams[call.identity] else { return }
        stream.isInBackground = stream.wantsBackground
        let digest = stream.isInBackground ? membersDigest(leaderRevision: header.revision) : nil
        call.send { response in
            header.write(into: &response)
            response.writeVarintField(2, UInt64(bitPattern: id))
            // A lease that is gone is no error: its TTL is 0.
            response.writeVarintField(3, UInt64(bitPattern: ttl ?? 0))
            guard stream.isInBackground else { return }
            let crowd = calls.member.metrics.watchStreams.load(ordering: .relaxed)
            RenewalNote.write(membersDigest: digest, crowd: crowd, into: &response)
        }
        stream.askedAt = nil
        if let ttl { stream.shortestTTL = min(ttl, stream.shortestTTL ?? ttl) }
        askNext(of: stream, call)
    }

    /// Returns nil while this member lags behind the leader.
    private func membersDigest(leaderRevision: Int64) -> Int64? {
        guard lag.keepsUp(own: calls.member.status.revision, leader: leaderRevision, now: monotonicNanoseconds())
        else { return nil }
        let members = calls.member.overview.members
        if lastDigest?.members != members { lastDigest = (members, RenewalNote.digest(of: members.map(\.message))) }
        return lastDigest?.digest
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        keepAliveStreams[call.identity] = nil
        if let status { call.finish(status) }
    }

    func hasStream(_ call: RPCCall) -> Bool { keepAliveStreams[call.identity] != nil }

    func endAll(_ status: GRPCStatus) { for call in keepAliveStreams.values.map(\.call) { end(call, status) } }

    func turnStreamsAway() { endAll(.memberSick) }

    func sweep(now: Int64, isLeaderless: Bool) {
        for stream in keepAliveStreams.values {
            if isLeaderless, stream.call.requiresLeader {
                end(stream.call, .noLeader)
            } else if let askedAt = stream.askedAt, now - askedAt > patience(of: stream, isLeaderless: isLeaderless) {
                end(stream.call, .timedOut)
            }
        }
    }

    /// The nanoseconds after which a renewal fails early, so that its client has the time to try another member.
    /// Clients renew after a third of the TTL. The wait outlasts most elections.
    private func patience(of stream: KeepAliveStream, isLeaderless: Bool) -> Int64 {
        if isLeaderless { return calls.electionNanoseconds }
        return stream.shortestTTL.map { max(2 * calls.electionNanoseconds, $0 * (1_000_000_000 / 3)) } ?? .max
    }
}
