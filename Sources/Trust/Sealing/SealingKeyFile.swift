import AtomicFiles
import Certificates
import EtcdClient
import Foundation

/// The file of `gulpctl sealing-key export`. With it, every backup of the cluster up to its next rotation can be restored.
package struct SealingKeyFile: Sendable, Codable {
    package struct Unusable: Error, CustomStringConvertible {
        package let description: String
    }

    private static let maxBytes = 16 << 20

    /// The current one is last.
    package let sealingKeys: [SecretKey]
    package let exported: Date
    /// A restore of an older backup keeps these revoked.
    package let revocations: [Revocation]

    package init(sealingKeys: [SecretKey], exported: Date, revocations: [Revocation]) {
        self.sealingKeys = sealingKeys
        self.exported = exported
        self.revocations = revocations
    }

    /// The path may be a pipe, so that the keys need not touch the disk. The error never quotes the content.
    package init(path: String) throws(Unusable) {
        guard let file = FileHandle(forReadingAtPath: path),
            let data = try? file.read(upToCount: Self.maxBytes) ?? Data()
        else { throw Unusable(description: "cannot read \(path); check its name and its owner") }
        guard let value = try? TrustJSON.value(Self.self, from: Array(data)), !value.sealingKeys.isEmpty else {
            throw Unusable(description: "\(path) is no file of `gulpctl sealing-key export`, or is damaged")
        }
        self = value
    }

    /// Replaces a file only if this one has all of its keys, because a lost key cannot be made again.
    package func write(to path: String) throws {
        var status = stat()
        if lstat(path, &status) == 0 {
            let old = status.st_mode & S_IFMT == S_IFREG ? try? Self(path: path) : nil
            guard old?.sealingKeys.allSatisfy(sealingKeys.contains) == true else {
                throw Unusable(
                    description: "\(path) exists, and is no earlier export of this cluster; name another file")
            }
        }
        try AtomicFile.replace(
            path, with: TrustJSON.bytes(of: self) + [UInt8(ascii: "\n")], mode: 0o600, isDurable: true)
    }
}

/// The store's note of the last export of the sealing keys.
package struct KeyExport: Hashable, Sendable, Codable {
    package static let key = TrustKeys.prefix + "export"

    package let keyID: String
    package let time: Date

    package init(keyID: String, time: Date) {
        self.keyID = keyID
        self.time = time
    }

    /// Returns the warning for a backup whose key nobody may have; nil if the last export has that key.
    package static func reminder(for state: TrustState, last export: KeyExport?) -> String? {
        guard export?.keyID != state.sealingKeyID else { return nil }
        let fact = export == nil ? "was never exported" : "was rotated after its last export"
        return
            "the sealing key \(state.sealingKeyID) \(fact), and without it a backup cannot be restored once the voters "
            + "are lost; run `gulpctl sealing-key export FILE`, and keep that file apart from the backups"
    }
}

extension EtcdClient {
    /// Returns nil if the keys were never exported, or if the note is damaged.
    package func lastKeyExport(isSerializable: Bool = false) async throws -> KeyExport? {
        var options = GetOptions()
        options.isSerializable = isSerializable
        return try await get(.key(KeyExport.key), options: options).first.flatMap { try? $0.trustRecord() }
    }
}
