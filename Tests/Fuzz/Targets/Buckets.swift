import BackupBucket
import LaunchModel

/// The parsers of a component's requests to its archive, and of a bucket's refusals.
extension FuzzTarget {
    static let buckets: [FuzzTarget] = [
        FuzzTarget(name: "bucket", mutations: 5_000) { bytes in
            try readAsArchiveRequest(bytes)
            try readAsRefusal(bytes)
        }
    ]

    private static func readAsArchiveRequest(_ bytes: [UInt8]) throws {
        try check(archiveKey: String(decoding: bytes, as: UTF8.self))
        guard let message = ArchiveRequest.split(message: bytes) else { return }
        let request: ArchiveRequest = message.head
        try check(archiveKey: request.key)
        if request.action == .write { try expect(request.method == "PUT", "only PUT writes") }
        // Escapes may make a long head pass its limit.
        guard bytes.count <= 4_096 else { return }
        let again = ArchiveRequest.split(message: request.message(with: message.body))
        try expect(again?.head == request && again?.body == message.body, "a request is read as it is written")
    }

    private static func check(archiveKey key: String) throws {
        guard let folder = ArchiveRequest.folder(of: key) else { return }
        try expect(!folder.isEmpty && (key + "/").hasPrefix(folder + "/"), "a key begins with its folder")
        try expect(!leadsOutside(key) && !key.contains("\\"), "a key stays in its folder")
        try expect(isOneLine(key, limit: 700), "a key is one short line")
    }

    private static func readAsRefusal(_ bytes: [UInt8]) throws {
        let refusal = BucketRefusal(status: 403, body: bytes, hiding: ["sesame"])
        let sentence: String = refusal.error(host: "s3.test", bucket: "backups").description
        try expect(isOneLine(sentence, limit: 600), "a refusal is one short line")
        _ = BucketRefusal.find(inErrorsOfRestic: bytes)
    }
}
