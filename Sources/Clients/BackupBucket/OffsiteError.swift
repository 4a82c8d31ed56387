import Certificates
import CloudModel
import Digests
import EtcdClient
import LaunchRecords

/// Says why the bucket or a backup in it cannot be used, and what to do. It holds no secret.
package struct OffsiteError: Error, CustomStringConvertible {
    package let description: String
    /// Whether the same call may succeed in a moment.
    package let isPassing: Bool

    package init(_ description: String, isPassing: Bool = false) {
        self.description = description
        self.isPassing = isPassing
    }
}

extension SecretKey {
    /// Reads a recovery key as people keep it: in either case, and with any spaces and hyphens.
    package init?(recoveryKey text: String) {
        self.init(text: text.lowercased().filter { !$0.isWhitespace && $0 != "-" && $0 != "\u{feff}" })
    }
}

extension RecoveryKit {
    package func secret() throws(OffsiteError) -> SecretKey {
        if let key = SecretKey(recoveryKey: recoveryKey) { return key }
        throw OffsiteError("the record \(Self.key) is damaged")
    }

    /// Returns the password of a repository of volumes, or of an archive. It opens no other, so a worker may have it.
    package func password(ofFolder folder: String) -> String {
        Digest.hmacSHA256(of: folder, key: recoveryKey).hexadecimal
    }
}

extension EtcdClient {
    /// Returns nil if the cluster has no recovery key yet.
    package func recoveryKit() async throws -> RecoveryKit? {
        guard let stored = try await get(.key(RecoveryKit.key)).first else { return nil }
        // The decoder's words may quote a key.
        guard let kit = try? RecoveryKit(json: stored.value) else {
            throw OffsiteError("the record \(RecoveryKit.key) cannot be read")
        }
        return kit
    }

    /// Changes the status of the backups, and returns it; nil if the cluster has no bucket.
    @discardableResult
    package func changeOffsiteStatus(_ change: (inout OffsiteStatus) -> Void) async throws -> OffsiteStatus? {
        let key = OffsiteStatus.key
        while let stored = try await get(.key(key)).first {
            var status = try OffsiteStatus(json: stored.value)
            change(&status)
            let write = Transaction.if(.modRevision(.key(key), .equal, stored.modRevision))
                .then(.put(key, status.json(keepingUnknownFieldsOf: stored.value)))
            if try await commit(write, mayRepeat: true).succeeded { return status }
        }
        return nil
    }
}
