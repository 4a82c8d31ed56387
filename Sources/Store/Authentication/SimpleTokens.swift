import Digests
import Synchronization

/// The random part of a simple token. The whole token is these 16 letters, a dot and the log index of its login.
package struct TokenSecret: Sendable {
    private static let letterCount = 16
    private static let alphabet = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ".utf8)

    private let letters: [UInt8]

    package init() {
        letters = (0..<Self.letterCount).map { _ in Self.alphabet[Int.random(in: Self.alphabet.indices)] }
    }

    private init(letters: [UInt8]) { self.letters = letters }

    /// Only this digest goes into the log, so that the log's files hold no usable token.
    package var digest: [UInt8] { Digest.sha256(letters) }

    package func token(index: UInt64) -> String { "\(String(decoding: letters, as: UTF8.self)).\(index)" }

    /// Takes a token apart. Returns nil for bytes that ``token(index:)`` cannot have made.
    package static func parse(_ token: [UInt8]) -> (secret: TokenSecret, index: UInt64)? {
        let letters = Array(token.prefix(letterCount))
        guard letters.allSatisfy(alphabet.contains),
            let index = UInt64(String(decoding: token.dropFirst(letterCount + 1), as: UTF8.self))
        else { return nil }
        let secret = TokenSecret(letters: letters)
        return secret.token(index: index).utf8.elementsEqual(token) ? (secret, index) : nil
    }
}

/// The simple tokens that this member has learned from the log. They live only in memory. A change of the password
/// need not remove any, because the access function sees that their revision is older.
///
/// All times are of the monotonic clock, in nanoseconds.
package final class SimpleTokens: Sendable {
    private struct Table {
        var byDigest: [[UInt8]: (holder: TokenHolder, index: UInt64)] = [:]
        /// The size at which lapsed tokens are next removed.
        var nextPruning = 0
    }

    private let table = Mutex(Table())
    private let idleNanoseconds: Int64
    private let capacity: Int

    /// - Parameters:
    ///   - lifetime: how long a token may go unused.
    ///   - capacity: past this many tokens, the least recently used ones are voided.
    package init(lifetime: Duration, capacity: Int = 100_000) {
        // A century is as good as for ever, and cannot overflow.
        idleNanoseconds = Int64(min(lifetime, .seconds(3_155_760_000)) / .nanoseconds(1))
        self.capacity = capacity
    }

    /// Records a login that was applied at `index`.
    package func learn(digest: [UInt8], user: String, revision: UInt64, index: UInt64, now: Int64) {
        let holder = TokenHolder(user: user, revision: revision, idleNanoseconds: idleNanoseconds, now: now)
        table.withLock { table in
            if table.byDigest.count >= table.nextPruning { prune(&table, now: now) }
            table.byDigest.updateValue((holder, index), forKey: digest)?.holder.void()
        }
    }

    func holder(of token: [UInt8]) -> TokenHolder? {
        guard let (secret, index) = TokenSecret.parse(token) else { return nil }
        let digest = secret.digest
        guard let known = table.withLock({ $0.byDigest[digest] }), known.index == index else { return nil }
        return known.holder
    }

    private func prune(_ table: inout Table, now: Int64) {
        Self.void(in: &table) { $0.endsAt <= now }
        let kept = capacity * 3 / 4
        if table.byDigest.count > kept {
            let ends = table.byDigest.values.map(\.holder.endsAt).sorted()
            let newestToDrop = ends[ends.count - kept - 1]
            Self.void(in: &table) { $0.endsAt <= newestToDrop }
        }
        table.nextPruning = min(capacity, 2 * table.byDigest.count + 64)
    }

    private static func void(in table: inout Table, where matches: (TokenHolder) -> Bool) {
        table.byDigest = table.byDigest.filter { _, known in
            guard matches(known.holder) else { return true }
            known.holder.void()
            return false
        }
    }
}
