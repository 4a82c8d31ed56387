internal import CCrypt
import Digests

/// A password as bcrypt reads it. Its hashes have the form of etcd's, `$2a$COST$…`.
package struct Password: Sendable, CustomStringConvertible, CustomReflectable {
    /// bcrypt ignores the bytes after these.
    package static let longestBytes = 72
    /// A shorter password is accepted with a warning.
    package static let shortestAdvisedBytes = 8
    package static let costs = 4...31

    /// The bytes that count, as a C string.
    private let phrase: [CChar]
    package let byteCount: Int

    package init(_ text: String) {
        byteCount = text.utf8.count
        // The library would stop at a NUL, and so accept any password with the same start. UTF-8 never contains 0xC0.
        phrase = text.utf8.prefix(Self.longestBytes).map { CChar(truncatingIfNeeded: $0 == 0 ? 0xC0 : $0) } + [0]
    }

    package var description: String { "(a password)" }
    package var customMirror: Mirror { Mirror(self, children: []) }

    /// Hashes with a random salt. Returns nil if the system's library lacks bcrypt or the cost is not among ``costs``.
    package func hash(cost: Int) -> [UInt8]? {
        guard Self.costs.contains(cost) else { return nil }
        var setting = [CChar](repeating: 0, count: Int(CRYPT_GENSALT_OUTPUT_SIZE))
        guard crypt_gensalt_rn("$2a$", UInt(cost), nil, 0, &setting, CRYPT_GENSALT_OUTPUT_SIZE) != nil else {
            return nil
        }
        return hash(setting: setting)
    }

    /// Whether this is the password that `stored` was made from.
    ///
    /// - Parameters:
    ///   - stored: nil for an unknown user.
    ///   - decoyCost: without a usable hash the check works this hard anyway, so that its time reveals no user's name.
    package func matches(_ stored: [UInt8]?, decoyCost: Int) -> Bool {
        guard let stored, Self.cost(of: stored) != nil,
            let computed = hash(setting: stored.map { CChar(truncatingIfNeeded: $0) } + [0])
        else {
            _ = hash(cost: decoyCost)
            return false
        }
        return Digest.isEqualInConstantTime(
            String(decoding: computed, as: UTF8.self), String(decoding: stored, as: UTF8.self))
    }

    /// Returns the cost of a bcrypt hash, and nil for other bytes. The library would also accept weak schemes such as DES.
    package static func cost(of hash: [UInt8]) -> Int? {
        guard hash.count == 60, ["$2a$", "$2b$", "$2y$"].contains(where: { hash.starts(with: $0.utf8) }),
            hash[6] == UInt8(ascii: "$"), let cost = Int(String(decoding: hash[4..<6], as: UTF8.self))
        else { return nil }
        return costs.contains(cost) ? cost : nil
    }

    private func hash(setting: [CChar]) -> [UInt8]? {
        var scratch = [UInt8](repeating: 0, count: Int(crypt_scratch_bytes()))
        return scratch.withUnsafeMutableBytes { memory in
            crypt_rn(phrase, setting, memory.baseAddress, crypt_scratch_bytes()).map { Array(String(cString: $0).utf8) }
        }
    }
}
