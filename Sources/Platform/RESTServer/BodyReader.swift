internal import HTTPTypes
internal import HummingbirdCore
internal import NIOCore
import REST
import Synchronization

/// Reads the body of one request. Its bytes count against the budget of the process until the reader is released.
final class BodyReader: Sendable {
    private static let budgetBytes = 256 << 20
    /// Small bodies always pass, so that uploads cannot keep people from logging in or stopping an assembly.
    private static let smallBytes = 64 << 10
    /// A trickle would hold its part of the budget for ever.
    private static let timeLimit = Duration.seconds(600)
    private static let allHeldBytes = Atomic(0)

    private let request: Request
    private let writer: ReplyWriter
    private let heldBytes = Atomic(0)
    private let awaitsContinue: Atomic<Bool>

    init(_ request: Request, writer: ReplyWriter) {
        self.request = request
        self.writer = writer
        awaitsContinue = Atomic(request.headers[.expect]?.lowercased() == "100-continue")
    }

    deinit { Self.allHeldBytes.subtract(heldBytes.load(ordering: .relaxed), ordering: .relaxed) }

    /// Tells whether the client has announced a body that it will not send, because nobody asked for it.
    var isWithheld: Bool { awaitsContinue.load(ordering: .relaxed) }

    func read(limitBytes: Int) async throws -> [UInt8] {
        guard request.headers[.contentLength].flatMap({ Int($0) }) ?? 0 <= limitBytes else {
            throw Problem.tooLarge(limitBytes: limitBytes)
        }
        let deadline = ContinuousClock.now + Self.timeLimit
        var bytes: [UInt8] = []
        do {
            if awaitsContinue.exchange(false, ordering: .relaxed) {
                try await writer.write(ReplyWriter.head(status: 100))
            }
            for try await piece in request.body {
                guard bytes.count + piece.readableBytes <= limitBytes else {
                    throw Problem.tooLarge(limitBytes: limitBytes)
                }
                guard .now < deadline else { throw Problem(408, "the body must arrive within \(Self.timeLimit)") }
                try hold(piece.readableBytes)
                piece.withUnsafeReadableBytes { bytes += $0 }
            }
        } catch  where !(error is Problem) {
            throw Problem.invalid("body", "did not arrive whole")
        }
        return bytes
    }

    private func hold(_ count: Int) throws {
        let own = heldBytes.add(count, ordering: .relaxed).newValue
        let all = Self.allHeldBytes.add(count, ordering: .relaxed).newValue
        guard own > Self.smallBytes, all > Self.budgetBytes else { return }
        var problem = Problem(429, "too many uploads are in progress; try again")
        problem.retryAfterSeconds = 5
        throw problem
    }
}
