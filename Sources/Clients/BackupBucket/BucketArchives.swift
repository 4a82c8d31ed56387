import AWSProtocol
import CloudModel
import NIOHTTP1

/// The archives of one organisation in the cluster's bucket, as one of its components may use them.
package struct BucketArchives: Sendable {
    package typealias Answer = (head: ArchiveAnswer, body: [UInt8])

    private static let passedHeaders = ["etag", "last-modified", "content-length", "content-range"]
    /// These elements of an answer name the real bucket, or its account.
    private static let privateElements: Set = ["Name", "Bucket", "Location", "Owner"]
    private static let mostDeletedKeys = 1_000
    private static let deletionsAtOnce = 8

    private let kit: RecoveryKit
    private let root: String
    private let own: String?
    private let readable: String?

    /// - Parameters:
    ///   - assembly: nil for a trial copy, which has no folder of its own.
    ///   - readable: another assembly, whose folder it may only read.
    package init(_ kit: RecoveryKit, organisation: String, assembly: String?, readable: String?) {
        self.kit = kit
        root = "archives/\(organisation)/"
        own = assembly
        self.readable = readable
    }

    /// Returns whether the component may make a request. Do not use it for a request that deletes several files, whose keys
    /// are in the body.
    package func admits(_ request: ArchiveRequest) -> Bool {
        guard let action = request.action else { return false }
        // The prefix `db` would also list `db2`, and a prefix may end in the middle of a name.
        let prefix = request.query["prefix"] ?? ""
        let key = action == .list ? (prefix.contains("/") ? prefix + "x" : "") : request.key
        guard let folder = ArchiveRequest.folder(of: key) else { return false }
        return folder == own || (folder == readable && [.password, .list, .describe, .read].contains(action))
    }

    /// Carries a request out. A failure of the bucket becomes an answer too, which says whether another attempt can help.
    package func answer(_ request: ArchiveRequest, _ body: [UInt8]) async throws -> Answer {
        guard let action = request.action else {
            return ArchiveAnswer.refusal(501, "NotImplemented", "an archive does not take this kind of request")
        }
        do {
            guard let access = kit.bucket else { throw OffsiteError("the cluster has no bucket") }
            if action == .deleteSeveral { return try await deleteSeveral(body, in: Bucket(access)) }
            guard admits(request) else { return denial }
            guard action == .password else { return try await pass(request, action, body, to: Bucket(access)) }
            guard let folder = ArchiveRequest.folder(of: request.key) else { return denial }
            return (ArchiveAnswer(status: 200), Array(kit.password(ofFolder: root + folder).utf8))
        } catch let error as OffsiteError {
            return ArchiveAnswer.refusal(error.isPassing ? 503 : 403, "ClusterBucket", error.description)
        }
    }

    private var denial: Answer {
        guard let own else {
            return ArchiveAnswer.refusal(403, "AccessDenied", "a trial copy may only read its original's archive")
        }
        let others = readable.map { ", and read \($0)/" } ?? ""
        return ArchiveAnswer.refusal(403, "AccessDenied", "this component may use the folder \(own)/\(others)")
    }

    private func pass(_ request: ArchiveRequest, _ action: ArchiveRequest.Action, _ body: [UInt8], to bucket: Bucket)
        async throws -> Answer
    {
        var (query, headers) = (request.query, action == .write ? Bucket.checksum(of: body) : [:])
        if action == .list { query["prefix"] = bucket.prefix + root + (query["prefix"] ?? "") }
        // Ask for plain names, because the real bucket's prefix could not be cut from URL-encoded ones. That is safe: a
        // client decodes names only if the answer says that they are encoded.
        query["encoding-type"] = nil
        if action == .read {
            guard let range = request.range, range.lowerBound >= 0,
                range.upperBound - range.lowerBound < ArchiveRequest.mostReadBytes
            else { throw OffsiteError("the range is invalid") }
            headers["range"] = "bytes=\(range.lowerBound)-\(range.upperBound)"
        }
        let answer = try await bucket.send(
            HTTPMethod(rawValue: request.method), action == .list ? nil : root + request.key, query: query,
            headers: headers, body: ["PUT", "POST"].contains(request.method) ? body : [],
            accepting: action == .list ? [] : [404, 416])
        var head = ArchiveAnswer(status: answer.status)
        for name in Self.passedHeaders { head.headers[name] = answer.headers.first(name: name) }
        if action == .read, answer.status / 100 == 2 { return (head, answer.body) }
        let tree = XMLTree.parse(answer.body)
        // A missing bucket must not look like the end of the archive.
        if tree?["Code"] == "NoSuchBucket" { throw bucket.refusal(answer) }
        if answer.status == 404 { return ArchiveAnswer.refusal(404, "NoSuchKey", "there is no such file or upload") }
        guard answer.status / 100 == 2, action == .list || request.method == "POST" else { return (head, []) }
        // The end of an upload may fail after its status is sent.
        guard let tree, tree.name != "Error" else {
            throw OffsiteError("the bucket's answer is a failure, or cannot be read", isPassing: true)
        }
        return (head, Self.hiding(bucket.prefix + root, in: tree).document)
    }

    private static func hiding(_ prefix: String, in tree: XMLTree) -> XMLTree {
        let isPath = ["Key", "Prefix"].contains(tree.name)
        return XMLTree(
            name: tree.name, text: isPath ? String(tree.text.trimmingPrefix(prefix)) : tree.text,
            children: tree.children.filter { !privateElements.contains($0.name) }.map { hiding(prefix, in: $0) })
    }

    /// Not every store deletes several files by one request, so each gets its own.
    private func deleteSeveral(_ body: [UInt8], in bucket: Bucket) async throws -> Answer {
        // The tree of a body with only tiny elements would be many times its size.
        let isModest = body.count { $0 == UInt8(ascii: "<") } <= 8 * Self.mostDeletedKeys
        let objects = (isModest ? XMLTree.parse(body) : nil).flatMap { $0.name == "Delete" ? $0.children : nil } ?? []
        let keys = objects.filter { $0.name == "Object" }.map { $0["Key"] ?? "" }
        guard (1...Self.mostDeletedKeys).contains(keys.count) else {
            return ArchiveAnswer.refusal(400, "MalformedXML", "name from 1 to \(Self.mostDeletedKeys) files")
        }
        guard let own, keys.allSatisfy({ ArchiveRequest.folder(of: $0) == own }) else { return denial }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (index, key) in keys.enumerated() {
                if index >= Self.deletionsAtOnce { try await group.next() }
                group.addTask { try await bucket.delete(root + key) }
            }
            try await group.waitForAll()
        }
        let deleted = keys.map { XMLTree(name: "Deleted", children: [XMLTree(name: "Key", text: $0)]) }
        return (ArchiveAnswer(status: 200), XMLTree(name: "DeleteResult", children: deleted).document)
    }
}
