import AWSProtocol
import CloudModel
import Digests
import Foundation
import NIOCore
import NIOHTTP1
import Retry
import TLS
import WebClient

/// A folder in an S3-compatible store. Names are relative to it. Like restic, it puts the bucket into the path.
package struct Bucket: Sendable {
    typealias Answer = WebClient.Answer

    private static let mostListMebibytes = 16
    /// The connections are static so that they are reused: a voter reads the credentials and makes a new `Bucket` for each
    /// call.
    private static let connections = KeptConnections(connectTimeout: .seconds(10))
    private static let lastingFaultsOfTLS: [TLSError.Reason] = [
        .unusableSettings, .plainText, .unsupportedVersion, .noSharedCipher, .expired, .notYetValid, .revoked,
        .unknownAuthority, .wrongUsage, .wrongName, .badCertificate,
    ]

    private let access: BucketAccess
    private let scheme: Substring
    private let host: String
    private let name: String
    let prefix: String

    package init(_ access: BucketAccess) throws(OffsiteError) {
        let parts = access.to.dropFirst("s3:".count).split(separator: "/")
        guard access.mistake == nil, parts.count >= 3 else {
            throw OffsiteError(access.mistake.map { "\($0.field): \($0.fix)" } ?? "the bucket's name is missing")
        }
        self.access = access
        (scheme, host, name) = (parts[0], String(parts[1]), String(parts[2]))
        prefix = parts[3...].map { $0 + "/" }.joined()
    }

    /// Returns the access with the region in which the store has the bucket, if it names one.
    package func located() async throws -> BucketAccess {
        var located = access
        let named = try await send(.HEAD, nil, accepting: [301, 400, 403, 404]).headers.first(
            name: "x-amz-bucket-region")
        located.region = access.region ?? named
        return located
    }

    /// Returns nil if there is no such file. A range past its end gives no bytes.
    package func read(_ file: String, range: ClosedRange<Int>? = nil) async throws -> [UInt8]? {
        let headers = range.map { ["range": "bytes=\($0.lowerBound)-\($0.upperBound)"] } ?? [:]
        let answer = try await send(.GET, file, headers: headers, accepting: [404, 416])
        // A missing bucket must not look like an empty repository.
        if answer.status == 404, XMLTree.parse(answer.body)?["Code"] == "NoSuchBucket" { throw refusal(answer) }
        return answer.status == 404 ? nil : answer.status == 416 ? [] : answer.body
    }

    package func write(_ bytes: [UInt8], as file: String) async throws {
        _ = try await send(.PUT, file, headers: Self.checksum(of: bytes), body: bytes)
    }

    /// A bucket with object locks demands this header.
    static func checksum(of bytes: [UInt8]) -> [String: String] {
        ["content-md5": Data(Digest.md5(bytes)).base64EncodedString()]
    }

    package func delete(_ file: String) async throws { _ = try await send(.DELETE, file, accepting: [404]) }

    /// Lists the files below a folder, each by the last part of its name.
    package func list(_ folder: String) async throws -> [(name: String, size: Int)] {
        var files: [(name: String, size: Int)] = []
        var query = ["list-type": "2", "prefix": "\(prefix)\(folder)/"]
        while true {
            guard let page = XMLTree.parse(try await send(.GET, nil, query: query).body),
                page.name == "ListBucketResult"
            else { throw OffsiteError("\(host) does not answer as an S3 store; check the URL") }
            for entry in page.children where entry.name == "Contents" {
                guard let key = entry["Key"], !key.hasSuffix("/"), let last = key.split(separator: "/").last else {
                    continue
                }
                files.append((String(last), entry["Size"].flatMap { Int($0) } ?? 0))
            }
            guard page["IsTruncated"] == "true" else { return files }
            guard let next = page["NextContinuationToken"], next != query["continuation-token"] else {
                throw OffsiteError("\(host) gives only a part of its list; it must support ListObjectsV2")
            }
            query["continuation-token"] = next
        }
    }

    /// Every call may be repeated, and is after a passing failure.
    func send(
        _ method: HTTPMethod, _ file: String?, query: [String: String] = [:], headers: [String: String] = [:],
        body: [UInt8] = [], accepting others: [Int] = []
    ) async throws -> Answer {
        let segments = [name] + (file.map { (prefix + $0).split(separator: "/").map(String.init) } ?? [])
        let path = segments.map { "/" + SignatureV4.escape($0) }.joined()
        let items = query.sorted { $0.key < $1.key }.map { "\($0)=\(SignatureV4.escape($1))" }.joined(separator: "&")
        guard let url = WebURL("\(scheme)//\(host)\(path)\(items.isEmpty ? "" : "?")\(items)") else {
            throw OffsiteError("\(host) is no host name")
        }
        let limit = file == nil ? Self.mostListMebibytes : RepositoryLayout.mostFileBytes >> 20
        let digest = Digest.sha256(body).hexadecimal
        let plain = headers.merging(["host": host, "x-amz-content-sha256": digest]) { $1 }
        let signer = SignatureV4(
            keyID: access.accessKey, secret: access.secretKey, region: access.region ?? "us-east-1", service: "s3")
        return try await BackOff(first: .milliseconds(200), longest: .seconds(2)).retry(until: .now + .seconds(8)) {
            var signed = signer.signing(
                plain, method: method.rawValue, path: path, query: items, bodyDigest: digest, at: time(nil))
            signed["host"] = nil
            let answer = try await exchange(
                method, url, HTTPHeaders(signed.map { ($0, $1) }), body, limitMebibytes: limit)
            guard answer.status / 100 == 2 || others.contains(answer.status) else { throw refusal(answer) }
            return answer
        } while: { error, _ in
            (error as? OffsiteError)?.isPassing == true
        }
    }

    private func exchange(
        _ method: HTTPMethod, _ url: WebURL, _ headers: HTTPHeaders, _ body: [UInt8], limitMebibytes: Int
    ) async throws -> Answer {
        do {
            // The timeout includes the upload, so it is 60 seconds plus one second for each 16 KiB of the body.
            return try await Self.connections.send(
                method, url, headers: headers, body: body, patience: .seconds(Int64(60 + body.count >> 14)),
                limitMebibytes: limitMebibytes)
        } catch let error where !(error is CancellationError) {
            let isLasting = (error as? TLSError).map { Self.lastingFaultsOfTLS.contains($0.reason) } ?? false
            throw OffsiteError("\(host) cannot be reached: \(error)", isPassing: !isLasting)
        }
    }

    func refusal(_ answer: Answer) -> OffsiteError {
        BucketRefusal(status: answer.status, body: answer.body, hiding: [access.accessKey, access.secretKey])
            .error(host: host, bucket: name)
    }
}
