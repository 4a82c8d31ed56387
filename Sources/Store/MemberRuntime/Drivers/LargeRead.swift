import GRPC
import NIOCore
import Replica
import Storage

/// Answers a large read from a view of the store, on any thread. It also encodes the answer, so that the event loop
/// only has to send it.
enum LargeRead {
    /// The size of one part of a streamed range. As in etcd, it is close to the limit for a request.
    private static let partBytes = 1 << 20

    private struct AnswerTooLarge: Error {}

    static func answer(_ item: ReadItem, _ view: StoreView<StateReader>, _ metrics: Metrics) throws -> LoopAnswer {
        var revision: Int64 = view.revision
        if case .rangePart(let cursor) = item.operation, let first = cursor.headerRevision { revision = first }
        return LoopAnswer(call: item.call, body: try body(item.operation, view, metrics), revision: revision)
    }

    private static func body(
        _ operation: ReadOperation, _ view: StoreView<StateReader>, _ metrics: Metrics
    ) throws -> LoopAnswer.Body {
        switch operation {
        case .range(let query): try range(query, view)
        case .rangePart(let cursor): try part(cursor, view)
        case .hash: try hash(view, revision: 0, noting: metrics.hashes).map { .hash($0.hash) }.body
        case .hashKV(let revision): .hashKV(try hash(view, revision: revision, noting: metrics.revisionHashes))
        case .transaction(let transaction, let mayEncode):
            switch try view.readTransaction(transaction) {
            case .failure(let error): .command(.failure(error))
            case .success(let result) where result.recordBytes >= largestAnswerBytes: .failed(.answerTooLarge)
            case .success(let result) where mayEncode: .message(BulkMessage { $0.write(result) })
            case .success(let result): .command(.success(.transaction(result)))
            }
        default: preconditionFailure("the apply thread answers \(operation)")
        }
    }

    private static func hash(
        _ view: StoreView<StateReader>, revision: Int64, noting durations: DurationHistogram
    ) throws -> Result<HashKVResult, StoreError> {
        let start = monotonicNanoseconds()
        let result = try view.hashKV(revision: revision)
        if case .success = result { durations.observe(nanoseconds: monotonicNanoseconds() - start) }
        return result
    }

    private static func range(_ query: RangeQuery, _ view: StoreView<StateReader>) throws -> LoopAnswer.Body {
        var outcome = Result<RangeExtent, StoreError>.success(RangeExtent())
        do {
            let message = try BulkMessage { buffer in
                outcome = try view.visit(query) { record in
                    buffer.writeBytesField(2, record)
                    if buffer.readableBytes >= largestAnswerBytes { throw AnswerTooLarge() }
                }
                if case .success(let extent) = outcome { buffer.write(extent) }
            }
            return outcome.map { _ in .message(message) }.body
        } catch is AnswerTooLarge {
            return .failed(.answerTooLarge)
        }
    }

    private static func part(_ cursor: RangeCursor, _ view: StoreView<StateReader>) throws -> LoopAnswer.Body {
        var cursor = cursor
        var outcome = Result<RangeExtent?, StoreError>.success(nil)
        let message = try BulkMessage { buffer in
            outcome = try cursor.next(from: view, bytes: partBytes) { buffer.writeBytesField(2, $0) }
            if case .success(let extent?) = outcome { buffer.write(extent) }
        }
        return outcome.map { .rangePart(message, next: $0 == nil ? cursor : nil) }.body
    }
}

extension Result<LoopAnswer.Body, StoreError> {
    fileprivate var body: LoopAnswer.Body {
        switch self {
        case .success(let body): body
        case .failure(let error): .failed(GRPCStatus(error))
        }
    }
}
