import GRPC
import NIOCore
import Replica

/// `etcdserverpb.KV/RangeStream` (of etcd 3.7): a range of any size in parts of about a mebibyte, each asked for when
/// the client has taken most of what was sent.
final class RangeStreamService: APIService {
    static var methods: [ServiceMethod<RangeStreamService>] {
        [
            .init("/etcdserverpb.KV/RangeStream", rangeStream, .serverStream, needs: .rightsOfRequest)
        ]
    }

    private let calls: PendingCalls

    init(_ calls: PendingCalls) { self.calls = calls }

    /// Bytes that may wait for the client while the next part is read.
    private static let partsAhead = 2 << 20

    private func rangeStream(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let query = try RangeQuery(message: message)
        if let error = query.validate() { throw GRPCStatus(error) }
        guard query.sortOrder == .none || query.sortOrder == .ascend && query.sortTarget == .key else {
            throw GRPCStatus(.unimplemented, "RangeStream does not support custom sort orders")
        }
        guard !query.isFiltered else {
            throw GRPCStatus(.unimplemented, "RangeStream does not support revision filters")
        }
        calls.read(.rangePart(RangeCursor(query)), for: call, query.serializable ? .serializable : .linearizable)
    }

    /// Only the last part has a header, `more` and `count`, so that all parts merged are the answer to a `Range`.
    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        let call = waiting.call
        guard case .rangePart(let message, let next) = body else { return call.finish(body.failure) }
        var head = ByteBuffer()
        if next == nil { header.write(into: &head) }
        call.send(message) { buffer in
            // RangeStreamResponse { range_response 1 }
            buffer.writeInteger(UInt8(1 << 3 | 2))
            buffer.writeVarint(UInt64(head.readableBytes + message.byteCount))
            buffer.writeImmutableBuffer(head)
        }
        guard let next else { return call.finish(.ok) }
        if call.bufferedBytes <= Self.partsAhead {
            askRangePart(next, call)
        } else {
            call.whenDrained { [unowned self] in askRangePart(next, call) }
        }
    }

    private func askRangePart(_ cursor: RangeCursor, _ call: RPCCall) {
        guard call.isOpen else { return }
        calls.read(.rangePart(cursor), for: call, .serializable, as: calls.access.caller(of: call).ofRunningStream)
        calls.submit()
    }
}
