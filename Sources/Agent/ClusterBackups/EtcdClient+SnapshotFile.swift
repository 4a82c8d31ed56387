import Bundles
import Digests
import EtcdClient
import Glibc
import LocalNode

extension EtcdClient {
    /// Writes a snapshot of the store, which gets its name only when it is durable and matches its SHA-256.
    func saveSnapshot(as path: String) async throws {
        let part = path + ".part"
        defer { unlink(part) }
        try replaceFile(part, [])
        let file = try OpenFile(part, flags: O_WRONLY | O_APPEND)
        let hash = SHA256()
        // The stream ends with the digest of all before it.
        var tail: [UInt8] = []
        try await snapshot { bytes in
            try await blocking { try file.append(bytes) }
            tail += bytes
            hash.add(tail.dropLast(SHA256.digestBytes))
            tail = tail.suffix(SHA256.digestBytes)
        }
        guard hash.finish() == tail else { throw AgentError("the store's snapshot has arrived damaged") }
        try await blocking { try file.sync() }
        guard rename(part, path) == 0 else { throw AgentError(cannot: "rename", part) }
    }
}
