import EtcdAPI
import GRPC
import NIOCore

/// Merges the keep-alives of one lease and one token into one renewal. The proxy never renews a lease by itself.
///
/// Each renewal is a call of its own, because a member answers the requests of one stream one after the other.
final class KeepAlives: MetricsSource {
    /// The pause after a renewal, in which further keep-alives of the lease gather.
    private static let gatheringTime = TimeAmount.milliseconds(20)
    /// The limits on one client's stream: its requests that are under way, and those that wait behind them.
    private static let mostAsked = 64
    private static let mostQueued = 1 << 20

    private struct Renewal: Hashable {
        let lease: Int64
        let metadata: CallMetadata
    }

    private final class Ticket {
        let call: RPCCall
        var outcome: Outcome?
        init(_ call: RPCCall) { self.call = call }
    }

    private final class ClientStream {
        let metadata: CallMetadata
        var queued = CircularBuffer<Int64>()
        /// In the order of the requests, which is the order of the answers.
        var asked = CircularBuffer<Ticket>()
        var requestsEnded = false
        init(_ metadata: CallMetadata) { self.metadata = metadata }
    }

    private let upstream: Upstream
    private var streams: [RPCCall: ClientStream] = [:]
    private var rounds = Rounds<Renewal, Ticket>()
    private var merged = 0

    init(_ upstream: Upstream) { self.upstream = upstream }

    var calls: [RPCCall] { Array(streams.keys) }

    func handle(_ message: ByteBuffer, of call: RPCCall, _ metadata: CallMetadata) throws(GRPCStatus) {
        let lease = try decode(Etcdserverpb_LeaseKeepAliveRequest.self, message).id
        let stream = streams[call] ?? ClientStream(metadata)
        guard stream.queued.count < Self.mostQueued else { throw .tooManyRequests }
        streams[call] = stream
        stream.queued.append(lease)
        advance(call)
    }

    func requestsEnded(_ call: RPCCall) {
        guard let stream = streams[call] else { return call.finish(.ok) }
        stream.requestsEnded = true
        advance(call)
    }

    func forget(_ call: RPCCall) { streams[call] = nil }

    func addMetrics(to page: inout MetricsPage) {
        page.add(
            "gulpd_proxy_keep_alives_merged_total", .counter, "Keep-alives that needed no renewal of their own.", merged
        )
    }

    /// Sends the answers that are due, and asks for more.
    private func advance(_ call: RPCCall) {
        guard let stream = streams[call] else { return }
        while let outcome = stream.asked.first?.outcome {
            stream.asked.removeFirst()
            switch outcome {
            case .success(let answer): call.send { $0.writeImmutableBuffer(answer) }
            case .failure(let status): return end(call, status)
            }
        }
        while call.isOpen, stream.asked.count < Self.mostAsked, let lease = stream.queued.popFirst() {
            let (renewal, ticket) = (Renewal(lease: lease, metadata: stream.metadata), Ticket(call))
            stream.asked.append(ticket)
            if let tickets = rounds.join(renewal, ticket) { send(renewal, for: tickets) }
        }
        call.weigh(bytes: stream.queued.capacity * MemoryLayout<Int64?>.stride)
        if stream.requestsEnded, stream.asked.isEmpty { end(call, .ok) }
    }

    private func end(_ call: RPCCall, _ status: GRPCStatus) {
        forget(call)
        call.finish(status)
    }

    private func send(_ renewal: Renewal, for tickets: [Ticket]) {
        merged += tickets.count - 1
        var request = ByteBuffer()
        request.writeVarintField(1, UInt64(bitPattern: renewal.lease))
        let isWanted = { tickets.contains(where: \.call.isOpen) }
        upstream.ask(.renewal, request, renewal.metadata, while: isWanted) { [self] outcome in
            for ticket in tickets { ticket.outcome = outcome }
            for ticket in tickets { advance(ticket.call) }
            upstream.monitor.loop.assumeIsolated().scheduleTask(in: Self.gatheringTime) { [self] in
                if let next = rounds.finish(renewal) { send(renewal, for: next) }
            }
        }
    }
}
