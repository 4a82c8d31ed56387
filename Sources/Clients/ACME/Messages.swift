import Certificates
import Digests
import Foundation
import LaunchRecords

// The service's answers, with the fields that the client needs (RFC 8555, 7.1).

struct Directory: Decodable {
    struct Meta: Decodable {
        var termsOfService: String?
        var externalAccountRequired: Bool?
    }

    var newNonce, newAccount, newOrder: String
    var meta: Meta?
}

/// An order or an authorisation.
protocol Polled: Decodable { var status: String { get } }

struct Order: Polled {
    var status: String
    var authorizations: [String]?
    var finalize, certificate: String?
    var error: Problem?
}

struct Authorisation: Polled {
    struct Challenge: Decodable {
        var type: String
        var url, status: String?
        var error: Problem?
    }

    var status: String
    var challenges: [Challenge]?
}

struct Problem: Decodable {
    var type, detail: String?

    /// Such as `badNonce`.
    var code: String { String((type ?? "").split(separator: ":").last ?? "") }
    var text: String { [detail, type == nil ? nil : "(\(code))"].compactMap(\.self).joined(separator: " ") }
}

extension JSONTree {
    /// Makes a JWS in the flattened form (RFC 7515, 7.2.2). Without a payload it stands for a GET.
    static func signed(_ payload: JSONTree?, header: [String: JSONTree], by sign: ([UInt8]) throws -> [UInt8]) rethrows
        -> JSONTree
    {
        let protected = JSONTree.object(header).json.base64URL
        let content = payload?.json.base64URL ?? ""
        let signature = try sign(Array("\(protected).\(content)".utf8)).base64URL
        return .object(["protected": .text(protected), "payload": .text(content), "signature": .text(signature)])
    }
}

extension PublicKey {
    /// The JWK of a key on P-256, whose DER ends with the two coordinates.
    var webKey: JSONTree {
        let point = der.suffix(64)
        let (x, y) = (point.prefix(32).base64URL, point.suffix(32).base64URL)
        return .object(["crv": .text("P-256"), "kty": .text("EC"), "x": .text(x), "y": .text(y)])
    }

    /// The thumbprint of an account's key (RFC 7638). It needs the fields sorted, as `json` writes them.
    package var thumbprint: String { Digest.sha256(webKey.json).base64URL }
}
