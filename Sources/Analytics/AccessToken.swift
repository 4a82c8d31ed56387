import AnalyticsModel
import AtomicFiles
import Digests
import Foundation
import REST

/// The secret that the port demands. It is published in the store, so reading the archive takes access to the store.
struct AccessToken: Authenticator {
    private struct Failure: Error, CustomStringConvertible { var description: String }

    let text: String

    /// Reads the token, or makes and saves a new one.
    init(file: String) throws {
        if let saved = try? String(contentsOfFile: file, encoding: .utf8), saved.utf8.count == 64,
            saved.allSatisfy(\.isHexDigit)
        {
            text = saved
            return
        }
        // Swift's default generator reads the kernel's, which is fit for secrets.
        text = (0..<64).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined()
        do { try AtomicFile.replace(file, with: Array(text.utf8), isDurable: true) } catch {
            throw Failure(description: "cannot write \(file): \(error.reason)")
        }
    }

    func authenticate(_ head: CallHead, body: @Sendable () async throws -> [UInt8]) async throws -> Caller {
        guard let given = head.bearerToken, Digest.isEqualInConstantTime(given, text) else {
            throw Problem.unauthorized(
                "send the token of the store's key \(AnalyticsRecord.key), or use `megam search`")
        }
        return Caller(email: "", isAdmin: true, roles: [:], credential: .bearer)
    }

    func refresh(_ caller: Caller) async throws -> Caller? { caller }
}
