import AtomicFiles
import Certificates
import EtcdClient
import Foundation

/// The folder `trust` in a data directory. Only its owner can enter it.
///
/// `machine.json` holds all that the machine was given, and is replaced at once. The PEM files are copies for TLS.
package struct TrustDirectory: Hashable, Sendable {
    package struct Damaged: Error, CustomStringConvertible {
        package let path: String
        package var description: String {
            "cannot read \(path); check its owner, or put it back from a copy. A machine without it must join again"
        }
    }

    package let path: String

    package init(dataDirectory: String) { path = dataDirectory + "/trust" }

    package var keyFile: String { path + "/machine.key" }
    package var certificateFile: String { path + "/machine.crt" }
    package var authoritiesFile: String { path + "/ca.crt" }
    var membershipFile: String { path + "/machine.json" }
    var revocationsFile: String { path + "/revoked.json" }

    /// Whether the machine was admitted to a cluster. From then on it always checks the identity of its callers.
    package var isAdmitted: Bool { access(membershipFile, F_OK) == 0 || errno == EACCES }

    /// The settings with which this machine calls others.
    package var clientTLS: EtcdTLS {
        EtcdTLS(authoritiesFile: authoritiesFile, certificateFile: certificateFile, keyFile: keyFile)
    }

    /// Returns the machine's key, and makes it the first time.
    package func key() throws -> PrivateKey {
        if let bytes = try bytes(of: keyFile) {
            do { return try PrivateKey(pem: String(decoding: bytes, as: UTF8.self)) } catch {
                throw Damaged(path: keyFile)
            }
        }
        guard !isAdmitted else { throw Damaged(path: keyFile) }
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: path)
        try AtomicFile.syncFolder(of: path)
        let key = try PrivateKey()
        try write(Array(key.pem.utf8), to: keyFile)
        return key
    }

    /// Undoes an admission that nothing has used yet. The key stays, so the machine can ask again under its name.
    package func forgetAdmission() throws {
        try FileManager.default.removeItem(atPath: membershipFile)
        try AtomicFile.syncFolder(of: membershipFile)
    }

    /// Returns nil if the file does not exist.
    func value<Value: Decodable>(_ type: Value.Type = Value.self, in file: String) throws -> Value? {
        guard let bytes = try bytes(of: file) else { return nil }
        do { return try TrustJSON.value(from: bytes) } catch { throw Damaged(path: file) }
    }

    func write(_ bytes: [UInt8], to file: String) throws {
        guard (try? self.bytes(of: file)) != bytes else { return }
        try AtomicFile.replace(file, with: bytes, mode: 0o600, isDurable: true)
    }

    private func bytes(of file: String) throws -> [UInt8]? {
        if access(file, F_OK) != 0, errno == ENOENT { return nil }
        guard let data = FileManager.default.contents(atPath: file) else { throw Damaged(path: file) }
        return Array(data)
    }
}
