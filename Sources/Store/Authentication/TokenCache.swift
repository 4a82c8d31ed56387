internal import COpenSSL

/// The kind of tokens that a member issues and accepts.
package enum TokenScheme: Sendable {
    case simple(SimpleTokens)
    case web(WebTokens)
    /// Only certificates log in.
    case none

    fileprivate func verify(_ token: [UInt8]) -> TokenHolder? {
        switch self {
        case .simple(let tokens): tokens.holder(of: token)
        case .web(let tokens): tokens.holder(of: token)
        case .none: nil
        }
    }
}

/// The tokens that one event loop has verified. A known token costs no lock, allocation or signature check.
package struct TokenCache {
    /// A longer token is refused unread.
    package static let longestTokenBytes = 8192

    private let scheme: TokenScheme
    private let capacityBytes: Int
    /// The tokens, by a hash of their last bytes.
    private var known: [Int: (token: [UInt8], holder: TokenHolder)] = [:]
    private(set) var heldBytes = 0

    /// An estimate of an entry's size, without its token.
    private static let entryBytes = 160

    package init(_ scheme: TokenScheme, capacityBytes: Int = 8 << 20) {
        self.scheme = scheme
        self.capacityBytes = capacityBytes
    }

    /// Returns the holder of a valid token, and nil for any other bytes.
    /// - Parameters:
    ///   - field: the value of the call's metadata, with or without `Bearer `.
    ///   - now: the monotonic clock, in nanoseconds.
    package mutating func holder(of field: UnsafeRawBufferPointer, now: Int64) -> TokenHolder? {
        let token = Self.withoutScheme(field)
        guard !token.isEmpty, token.count <= Self.longestTokenBytes else { return nil }
        // Hash only the last 40 bytes. That is enough to tell tokens apart: they hold a simple token's random letters, or
        // the end of a JWT's signature.
        var hasher = Hasher()
        hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: token[max(0, token.count - 40)...]))
        let key = hasher.finalize()
        if let entry = known[key], entry.token.count == token.count,
            CRYPTO_memcmp(entry.token, token.baseAddress, token.count) == 0
        {
            return entry.holder.use(now: now) ? entry.holder : nil
        }
        let bytes = Array(token)
        guard let holder = scheme.verify(bytes), holder.use(now: now) else { return nil }
        if heldBytes + bytes.count + Self.entryBytes > capacityBytes {
            known.removeAll()
            heldBytes = 0
        }
        known[key] = (bytes, holder)
        heldBytes += bytes.count + Self.entryBytes
        return holder
    }

    private static func withoutScheme(_ field: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        let prefix: StaticString = "Bearer "
        let length = prefix.utf8CodeUnitCount
        guard field.count >= length, CRYPTO_memcmp(field.baseAddress, prefix.utf8Start, length) == 0 else {
            return field
        }
        return UnsafeRawBufferPointer(rebasing: field[length...])
    }
}
