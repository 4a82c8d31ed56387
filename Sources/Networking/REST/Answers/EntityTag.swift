import Digests

/// An ETag is `"HASH"` or `"VERSION.HASH"`.
///
/// The hash follows every byte of the answer and serves `If-None-Match`. The version follows only what people change
/// and serves `If-Match`, so that the restart of an instance does not fail somebody's update.
enum EntityTag {
    static func digest(of bytes: [UInt8]) -> String {
        String(Digest.sha256(bytes).prefix(12).reduce(UInt128.zero) { $0 << 8 | UInt128($1) }, radix: 36)
    }

    /// Lists the tags of a header without quotes. It drops `W/`, which a balancer adds when it compresses.
    static func tags(in header: String?) -> [String] {
        header?.items(separatedBy: ",").map { $0.dropFirst($0.hasPrefix("W/") ? 2 : 0).filter { $0 != "\"" } } ?? []
    }

    static func version(of tag: String) -> String { String(tag[..<(tag.lastIndex(of: ".") ?? tag.endIndex)]) }
}

extension Reply {
    /// Adds the ETag, and turns the reply into a 304 if the client has these bytes.
    mutating func addEntityTag(version: String?, for head: CallHead) {
        guard head.onlyReads, status == 200, case .bytes(let bytes) = body else { return }
        let tag =
            EntityTag.tags(in: headers["etag"]).first
            ?? (version.map { $0 + "." } ?? "") + (digest ?? EntityTag.digest(of: bytes))
        headers["etag"] = "\"\(tag)\""
        if headers["cache-control"] == nil { headers["cache-control"] = "private, no-cache" }
        guard EntityTag.tags(in: head.headers["if-none-match"]).contains(where: { $0 == tag || $0 == "*" }) else {
            return
        }
        status = 304
        headers["content-type"] = nil
        body = .bytes([])
    }
}
