import AWSProtocol
import Foundation
import LaunchRecords

/// A component's request in S3's protocol. It sees its organisation's archives as one bucket, with a folder for each assembly.
///
/// Only the fields below reach the real bucket, so no header or parameter can name another file.
package struct ArchiveRequest: Record {
    /// The kinds of requests that an archive takes.
    package enum Action: Sendable {
        case password, list, describe, read, write, delete, deleteSeveral
        /// The start, the end or the abandonment of a multipart upload.
        case manageUpload
    }

    /// The most bytes of a body, and so of one part of a file. S3 demands 5 MiB of each part but the last.
    package static let mostBodyBytes = 6 << 20
    /// The most bytes that one request reads.
    package static let mostReadBytes = 4 << 20

    package var method: String
    /// Empty for the bucket itself.
    package var key: String
    package var query: [String: String]
    /// The bytes to read.
    package var range: ClosedRange<Int>?
    /// The token of the caller's assignment.
    package var token: Int64

    package init(_ method: String, key: String, query: [String: String], token: Int64) {
        self.method = method
        self.key = key
        self.query = query
        self.token = token
    }

    /// nil for a request that an archive does not take.
    package var action: Action? {
        let names = Set(query.keys)
        if key.isEmpty {
            if method == "POST", names == ["delete"] { return .deleteSeveral }
            let known: Set = ["list-type", "prefix", "delimiter", "continuation-token", "max-keys", "encoding-type"]
            return method == "GET" && query["list-type"] == "2" && names.isSubset(of: known) ? .list : nil
        }
        return switch (method, names) {
        case ("GET", ["password"]): .password
        case ("HEAD", []): .describe
        case ("GET", []): .read
        case ("PUT", []), ("PUT", ["partNumber", "uploadId"]): .write
        case ("DELETE", []): .delete
        case ("POST", ["uploads"]), ("POST", ["uploadId"]), ("DELETE", ["uploadId"]): .manageUpload
        default: nil
        }
    }

    /// Returns the assembly in whose folder a key lies; nil if the key is malformed, or could lead out of that folder.
    package static func folder(of key: String) -> String? {
        let parts = key.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        let isPlain = parts.allSatisfy { part in
            !part.allSatisfy { $0 == UInt8(ascii: ".") }
                && part.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "\\") }
        }
        return isPlain && key.utf8.count <= 700 ? parts.first.flatMap { String($0) } : nil
    }
}

/// The answer to an ``ArchiveRequest``. It names neither the real bucket nor its prefix.
package struct ArchiveAnswer: Record {
    package var status: Int
    package var headers: [String: String]

    package init(status: Int, headers: [String: String] = [:]) {
        self.status = status
        self.headers = headers
    }

    /// Returns an error in S3's form.
    package static func refusal(_ status: Int, _ code: String, _ message: String) -> (head: Self, body: [UInt8]) {
        let fields = [XMLTree(name: "Code", text: code), XMLTree(name: "Message", text: message)]
        return (Self(status: status), XMLTree(name: "Error", children: fields).document)
    }
}

extension XMLTree {
    var document: [UInt8] { Array(("<?xml version=\"1.0\" encoding=\"UTF-8\"?>" + markup).utf8) }

    private var markup: String {
        let escaped = text.replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
        return "<\(name)>\(children.isEmpty ? escaped : children.map(\.markup).joined())</\(name)>"
    }
}
