import AWSProtocol
import Digests
import Glibc

/// Signs a POST by AWS Signature Version 4.
struct Signer {
    let key: AccessKey
    let service: AWSService

    /// - Parameter time: the seconds since 1970.
    func request(
        _ content: String, headers: [String: String] = ["content-type": "application/x-www-form-urlencoded"],
        at time: Int
    ) -> CloudLink.Request {
        let body = Array(content.utf8)
        let endpoint = service.endpoint
        var headers = headers
        headers["host"] = endpoint.authority
        headers["x-amz-security-token"] = key.sessionToken
        // The path is encoded a second time, as for every service but S3.
        let segments = endpoint.path.split(separator: "/", omittingEmptySubsequences: false).map { Endpoint.escape($0) }
        headers = SignatureV4(keyID: key.id, secret: key.secret, region: service.region, service: service.name).signing(
            headers, method: "POST", path: endpoint.path.isEmpty ? "/" : segments.joined(separator: "/"),
            bodyDigest: Digest.sha256(body).hexadecimal, at: time)
        headers["host"] = nil
        return CloudLink.Request("POST", endpoint.url, headers: headers, body: body)
    }

    /// Reads an HTTP date, such as `Sun, 30 Aug 2015 12:36:00 GMT`, as seconds since 1970.
    static func time(ofHTTPDate text: String) -> Int? {
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let words = text.split { $0 == " " || $0 == ":" }
        let numbers = words.compactMap { UInt16($0) }.map { Int32($0) }
        guard words.count == 8, numbers.count == 5, let month = months.firstIndex(of: String(words[2])) else {
            return nil
        }
        var parts = tm()
        parts.tm_mday = numbers[0]
        parts.tm_mon = Int32(month)
        parts.tm_year = numbers[1] - 1900
        parts.tm_hour = numbers[2]
        parts.tm_min = numbers[3]
        parts.tm_sec = numbers[4]
        return timegm(&parts)
    }
}
