import EtcdAPI
import Foundation
import GRPC
import NIOCore
import Replica

/// Answers linearizable ranges from a cache, after a member has proved that the cached answer is still true.
///
/// While the store stands still, one ReadIndex proves that for all waiting reads: the revision is the same. Otherwise
/// a transaction proves it for one range: no key in it is newer, and none is missing. The same transaction returns
/// the new answer if a key is newer.
///
/// All callers share the entries, but each proof carries its caller's token, so the member judges the right each time.
/// A ReadIndex says nothing about a range. It therefore serves only callers without a token, which may read either all
/// keys or none.
final class CachedReads: MetricsSource {
    /// The cheapest linearizable read. Only the revision in its answer counts.
    static var revisionRequest: Etcdserverpb_RangeRequest {
        .with {
            $0.key = Data([0])
            $0.countOnly = true
        }
    }

    /// A smaller answer costs the member less to send again than to compare.
    private static let smallestComparedBytes = 1024

    private struct Query: Hashable {
        let request: [UInt8]
        let metadata: CallMetadata
    }
    private typealias Read = (query: Query, call: RPCCall)

    /// Field numbers of `RangeResponse`, `TxnResponse` and `ResponseOp`.
    private enum Field {
        static let header: UInt64 = 1
        static let more: UInt64 = 3
        static let count: UInt64 = 4
        static let succeeded: UInt64 = 2
        static let responses: UInt64 = 3
        static let responseRange: UInt64 = 1
    }

    private let upstream: Upstream
    private var cache = RangeCache()
    private var revisionRounds = Rounds<CallMetadata, Read>()
    private var queryRounds = Rounds<Query, RPCCall>()
    private var hits = 0
    private var misses = 0

    init(_ upstream: Upstream) { self.upstream = upstream }

    /// Empties the cache. The cluster may have been restored from a snapshot, and then gives out revisions again.
    func linkChanged() { cache = RangeCache() }

    /// Takes over a read, or returns false if it must be passed on as it is.
    func accepts(_ message: ByteBuffer, of call: RPCCall, _ metadata: CallMetadata) throws(GRPCStatus) -> Bool {
        let range = try RangeQuery(message: message)
        // A compaction makes no new revision, so the cache would not notice it.
        guard !range.serializable, range.revision <= 0 else { return false }
        let query = Query(request: Array(buffer: message), metadata: metadata)
        call.weigh(bytes: query.request.count)
        if !metadata.hasCredentials, let entry = cache[query.request],
            entry.revision == upstream.monitor.link?.header.revision
        {
            if let reads = revisionRounds.join(metadata, (query, call)) { readRevision(for: reads, metadata) }
        } else {
            enqueue((query, call))
        }
        return true
    }

    func addMetrics(to page: inout MetricsPage) {
        page.add("etcd_grpc_proxy_cache_hits_total", .counter, "Reads that were answered from the cache.", hits)
        page.add("etcd_grpc_proxy_cache_misses_total", .counter, "Reads whose answer a member had to send.", misses)
        page.add("etcd_grpc_proxy_cache_keys_total", .gauge, "Answers in the cache.", cache.count)
        page.add("gulpd_proxy_cache_bytes", .gauge, "The size of the cache.", cache.bytes)
    }

    private func readRevision(for reads: [Read], _ metadata: CallMetadata) {
        upstream.ask(.range, ByteBuffer(encoding: Self.revisionRequest), metadata) { [self] outcome in
            for read in reads {
                guard case .success(let proof) = outcome else {
                    read.call.respond(outcome)
                    continue
                }
                if let entry = cache[read.query.request], entry.revision == proof.headerRevision {
                    respond(to: [read.call], read.query, with: entry, proof: proof)
                } else {
                    enqueue(read)
                }
            }
            if let next = revisionRounds.finish(metadata) { readRevision(for: next, metadata) }
        }
    }

    private func enqueue(_ read: Read) {
        if let calls = queryRounds.join(read.query, read.call) { refresh(read.query, for: calls) }
    }

    private func refresh(_ query: Query, for calls: [RPCCall]) {
        // A comparison looks at the whole range, which may be far more than a page of it.
        guard let entry = cache[query.request], entry.body.readableBytes >= Self.smallestComparedBytes,
            entry.body.integerField(Field.more) == 0,
            let range = try? Etcdserverpb_RangeRequest(serializedBytes: query.request)
        else { return fetch(query, for: calls) }
        let link = upstream.monitor.link
        let request = ByteBuffer(encoding: Self.read(range, ifNewerThan: entry.revision))
        let call = UpstreamCall(.transaction, request, query.metadata) { [self] outcome in
            if case .failure(let status) = outcome, status.code == .unavailable { return finish(query, calls, outcome) }
            guard let proof = try? outcome.get(), let header = proof.field(Field.header),
                let body = proof.field(Field.responses)?.field(Field.responseRange)?.split(atField: Field.header)?.rest
            else { return fetch(query, for: calls) }
            if proof.integerField(Field.succeeded) == 0 {
                var answer = ByteBuffer()
                answer.writeField(Field.header, header)
                answer.writeImmutableBuffer(body)
                return finish(query, calls, .success(answer))
            }
            // No key was put, so the same count means that none was deleted either.
            guard link === upstream.monitor.link, body.integerField(Field.count) == entry.body.integerField(Field.count)
            else { return fetch(query, for: calls) }
            respond(to: calls, query, with: entry, proof: proof)
            startNextRound(of: query)
        }
        call.isRepeatable = true
        call.isWanted = { calls.contains(where: \.isOpen) }
        upstream.submit(call)
    }

    /// Returns a transaction that counts the range if no key in it is newer than `revision`, and reads it otherwise.
    private static func read(
        _ range: Etcdserverpb_RangeRequest, ifNewerThan revision: Int64
    ) -> Etcdserverpb_TxnRequest {
        var compare = Etcdserverpb_Compare()
        (compare.key, compare.rangeEnd) = (range.key, range.rangeEnd)
        (compare.target, compare.result) = (.mod, .less)
        compare.modRevision = revision &+ 1
        var count = range
        count.countOnly = true
        var transaction = Etcdserverpb_TxnRequest()
        transaction.compare = [compare]
        transaction.success = [.with { $0.requestRange = count }]
        transaction.failure = [.with { $0.requestRange = range }]
        return transaction
    }

    private func fetch(_ query: Query, for calls: [RPCCall]) {
        let isWanted = { calls.contains(where: \.isOpen) }
        upstream.ask(.range, ByteBuffer(bytes: query.request), query.metadata, while: isWanted) { outcome in
            self.finish(query, calls, outcome)
        }
    }

    /// Ends a round with the member's own answer.
    private func finish(_ query: Query, _ calls: [RPCCall], _ outcome: Outcome) {
        misses += calls.count
        if case .success(let answer) = outcome, answer.readableBytes <= cache.largestEntryBytes,
            let body = answer.split(atField: Field.header)?.rest
        {
            // The bytes are copied, because a slice would keep the connection's whole read buffer alive.
            cache[query.request] = .init(
                body: ByteBuffer(bytes: body.readableBytesView), revision: answer.headerRevision)
        } else if case .success = outcome {
            cache[query.request] = nil
        }
        for call in calls { call.respond(outcome) }
        startNextRound(of: query)
    }

    private func startNextRound(of query: Query) {
        if let next = queryRounds.finish(query) { refresh(query, for: next) }
    }

    /// Answers from the cache, under the header of the answer that proved the entry.
    private func respond(to calls: [RPCCall], _ query: Query, with entry: RangeCache.Entry, proof: ByteBuffer) {
        hits += calls.count
        cache[query.request] = .init(body: entry.body, revision: proof.headerRevision)
        let header = proof.field(Field.header) ?? ByteBuffer()
        for call in calls {
            call.respond { buffer in
                buffer.writeField(Field.header, header)
                buffer.writeImmutableBuffer(entry.body)
            }
        }
    }
}
