import AccountModel
internal import CArgon2
import Foundation
import REST

/// Hashes passwords by Argon2id, two at a time, so that a flood of logins takes neither all memory nor all cores.
actor Passwords {
    // A hash names its own costs, so these can rise without a migration.
    private static let memoryKibibytes: UInt32 = 19 * 1024
    private static let passes: UInt32 = 2
    private static let maximumWaiting = 64

    private var freeThreads = 2
    private var waiting: [CheckedContinuation<Void, Never>] = []

    func hash(_ password: String) async throws -> String {
        let bytes = Self.bytes(of: password)
        let (status, encoded) = try await onOwnThread {
            let salt = Cryptography.randomBytes(16)
            var encoded = [UInt8](repeating: 0, count: 128)
            let status = argon2id_hash_encoded(
                Self.passes, Self.memoryKibibytes, 1, bytes, bytes.count, salt, salt.count, 32, &encoded, 128)
            return (status, encoded)
        }
        guard status == ARGON2_OK.rawValue else {
            throw Problem(500, "the password could not be hashed: \(String(cString: argon2_error_message(status)))")
        }
        return String(decoding: encoded.prefix { $0 != 0 }, as: UTF8.self)
    }

    /// Checks a password. Without a hash it does the same work, so that the time does not tell who has an account.
    func verify(_ password: String, against encoded: String?) async throws -> Bool {
        guard let encoded else {
            _ = try await hash(password)
            return false
        }
        let bytes = Self.bytes(of: password)
        return try await onOwnThread { argon2id_verify(encoded, bytes, bytes.count) == ARGON2_OK.rawValue }
    }

    /// Composes accents, which one keyboard sends as a single character and another as two.
    private static func bytes(of password: String) -> [UInt8] {
        Array((password.utf8.count <= 4096 ? password.precomposedStringWithCanonicalMapping : password).utf8)
    }

    private func onOwnThread<T: Sendable>(_ work: @escaping @Sendable () -> T) async throws -> T {
        if freeThreads > 0 {
            freeThreads -= 1
        } else {
            guard waiting.count < Self.maximumWaiting else { throw Problem.tooMany("logins at once", seconds: 2) }
            await withCheckedContinuation { waiting.append($0) }
        }
        defer { if waiting.isEmpty { freeThreads += 1 } else { waiting.removeFirst().resume() } }
        return await withCheckedContinuation { done in Thread.detachNewThread { done.resume(returning: work()) } }
    }
}
