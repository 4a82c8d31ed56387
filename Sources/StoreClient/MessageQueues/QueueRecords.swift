import EtcdClient
import Foundation
import Retry

/// A queue's bookkeeping, as JSON. Components can write these keys, so all numbers are checked when they are read.
protocol QueueRecord: Codable, Sendable {
    var numbers: [Int64] { get }
}

/// The numbers that fit a key, and whose sums cannot overflow.
let soundNumbers: Range<Int64> = 0..<1 << 53

extension QueueRecord {
    init(_ stored: KeyValue) throws {
        guard let record = try? JSONDecoder().decode(Self.self, from: Data(stored.value)),
            record.numbers.allSatisfy(soundNumbers.contains)
        else { throw QueueError(damaged: stored.keyText) }
        self = record
    }

    func put(at key: String) throws -> Transaction.Operation { .put(key, try JSONEncoder().encode(self)) }
}

/// The log holds the positions `first..<next`.
struct QueueHead: QueueRecord {
    var first: Int64 = 1
    var next: Int64 = 1
    var bytes: Int64 = 0

    var numbers: [Int64] { [first, next, bytes, next &- first] }
}

/// Describes a message, so that trimming need not read it.
struct Envelope: QueueRecord {
    var id: String?
    var bytes: Int64
    /// A random word by which the publisher recognises its own write after a lost answer.
    var token = randomToken()

    var numbers: [Int64] { [bytes] }
}

struct GroupCursor: QueueRecord {
    /// The first position that was never claimed; 0 for the oldest in the log.
    var next: Int64 = 0
    var givenUp: Int64 = 0
    var givenUpBytes: Int64 = 0

    var numbers: [Int64] { [next, givenUp, givenUpBytes] }
}

/// The state of a message that a group has claimed at least once, and has not acknowledged.
struct Delivery: QueueRecord {
    var position: Int64
    var attempt: Int64 = 0
    var tries: Int64 = 1
    var pauseMilliseconds: Int64 = 0
    /// Milliseconds since 1970: when the claim or the pause ends, or when the message was given up.
    var due: Int64 = 0
    /// Names the latest claim.
    var token = ""
    /// Why the latest claim has ended; nil while it stands.
    var reason: String?

    var numbers: [Int64] { [position, attempt, tries, pauseMilliseconds, due] }
    var isLastTry: Bool { attempt >= tries }

    /// Whether the message may be claimed again. No claim or pause lasts more than a day, so a time far beyond that was
    /// written while a clock was ahead.
    func isDue(at now: Int64) -> Bool { due <= now || due - now > 2 * 86_400_000 }

    func claimed(by options: ClaimOptions, at now: Int64) -> Delivery {
        Delivery(
            position: position, attempt: attempt + 1, tries: Int64(options.tries),
            pauseMilliseconds: options.pause.wholeMilliseconds, due: now + options.visibility.wholeMilliseconds,
            token: randomToken())
    }

    /// The pause doubles with each attempt, up to five minutes or the first pause.
    func failed(because reason: String, at now: Int64) -> Delivery {
        let pauses = BackOff(
            first: .milliseconds(pauseMilliseconds), longest: .milliseconds(max(pauseMilliseconds, 300_000)))
        var failed = self
        failed.reason = String(decoding: reason.utf8.prefix(QueueLimits.reasonBytes), as: UTF8.self)
        failed.due = now + (isLastTry ? 0 : pauses.pause(afterDoublings: Int(attempt) - 1).wholeMilliseconds)
        return failed
    }
}

private func randomToken() -> String { String(UInt64.random(in: 0 ... .max), radix: 36) }

/// Milliseconds since 1970. Machines compare these times, so a wrong clock makes a message return early or late.
func wallClock() -> Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

extension Duration {
    var wholeMilliseconds: Int64 { Int64(self / .milliseconds(1)) }
}
