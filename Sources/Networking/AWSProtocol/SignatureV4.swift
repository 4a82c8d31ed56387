internal import COpenSSL
import Digests
import Glibc

/// Signs requests to one service by AWS Signature Version 4.
package struct SignatureV4 {
    private let keyID: String
    private let secret: String
    private let region: String
    private let service: String

    package init(keyID: String, secret: String, region: String, service: String) {
        self.keyID = keyID
        self.secret = secret
        self.region = region
        self.service = service
    }

    /// Returns the headers with the date and the signature.
    ///
    /// - Parameters:
    ///   - path: encoded as the service wants it. The query is encoded and sorted.
    ///   - headers: their names are in lower case, and `host` is among them.
    ///   - time: the seconds since 1970.
    package func signing(
        _ headers: [String: String], method: String, path: String, query: String = "", bodyDigest: String, at time: Int
    ) -> [String: String] {
        let stamp = Self.stamp(time)
        var headers = headers
        headers["x-amz-date"] = stamp
        let sorted = headers.sorted { $0.key < $1.key }
        let names = sorted.map(\.key).joined(separator: ";")
        let lines = sorted.map { "\($0.key):\($0.value)\n" }.joined()
        let canonical = [method, path, query, lines, names, bodyDigest].joined(separator: "\n")
        let scopeParts = [String(stamp.prefix(8)), region, service, "aws4_request"]
        let scope = scopeParts.joined(separator: "/")
        let text = "AWS4-HMAC-SHA256\n\(stamp)\n\(scope)\n\(Digest.sha256(Array(canonical.utf8)).hexadecimal)"
        let signature = (scopeParts + [text]).reduce(Array("AWS4\(secret)".utf8), Self.hmac).hexadecimal
        headers["authorization"] =
            "AWS4-HMAC-SHA256 Credential=\(keyID)/\(scope), SignedHeaders=\(names), Signature=\(signature)"
        return headers
    }

    /// Encodes every byte but the unreserved ones of RFC 3986.
    package static func escape(_ text: String) -> String {
        text.utf8.map { byte in
            let isPlain = (48...57).contains(byte) || (97...122).contains(byte | 32) || "-._~".utf8.contains(byte)
            return isPlain ? String(Unicode.Scalar(byte)) : "%" + [byte].hexadecimal.uppercased()
        }.joined()
    }

    private static func stamp(_ time: Int) -> String {
        var (time, parts) = (time, tm())
        gmtime_r(&time, &parts)
        var text = [CChar](repeating: 0, count: 32)
        let count = strftime(&text, text.count, "%Y%m%dT%H%M%SZ", &parts)
        return String(decoding: text.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private static func hmac(key: [UInt8], message: String) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: 32)
        let result = HMAC(EVP_sha256(), key, Int32(clamping: key.count), message, message.utf8.count, &code, nil)
        precondition(result != nil, "OpenSSL refused to compute an HMAC")
        return code
    }
}
