internal import HTTPTypes
internal import HummingbirdCore
internal import NIOCore
import REST
import Synchronization

/// Reads the body of one request. Its bytes count against the budget of the process until the reader is released.
final class BodyReader: Sendable {
    /// Small bodies always pass, so that uploads cannot keep people from logging in or stopping an assembly.
    private static let smallBytes = 64 << 10
    /// A trickle would hold its part of the budget for ever.
    private static let timeLimit = Duration.seconds(600)
    private static let budget = Mutex(UploadBudget())

    private let request: Request
    private let writer: ReplyWriter
    private let held: Mutex<(sender: UploadBudget.Sender, bytes: Int)>
    private let awaitsContinue: Atomic<Bool>

    init(_ request: Request, from peer: String, writer: ReplyWriter) {
        held = Mutex((.stranger(ClientNetwork(peer)), 0))
        self.request = request
        self.writer = writer
        awaitsContinue = Atomic(request.headers[.expect]?.lowercased() == "100-continue")
    }

    deinit {
        let (sender, bytes) = held.withLock { $0 }
        if bytes > 0 { Self.budget.withLock { _ = $0.add(-bytes, to: sender) } }
    }

    /// Counts the body against a person from now on, also the part that was read to check a signature.
    func identify(_ caller: Caller) {
        let person = UploadBudget.Sender(caller)
        let (stranger, bytes) = held.withLock { $0 }
        held.withLock { $0.sender = person }
        guard bytes > 0 else { return }
        Self.budget.withLock {
            $0.add(-bytes, to: stranger)
            $0.add(bytes, to: person)
        }
    }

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
        let (sender, own) = held.withLock {
            $0.bytes += count
            return $0
        }
        let isWithinBudget = Self.budget.withLock { $0.add(count, to: sender) }
        guard own > Self.smallBytes, !isWithinBudget else { return }
        var problem = Problem(429, "too many uploads are in progress; try again")
        problem.retryAfterSeconds = 5
        throw problem
    }
}
