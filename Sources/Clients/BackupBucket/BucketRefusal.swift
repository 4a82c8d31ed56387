import AWSProtocol
import CloudModel
import Foundation

/// An S3 store's answer that is no success. It decides whether another attempt can help.
package struct BucketRefusal {
    /// Stores send these with a status of 400 or 409, though the same request may succeed.
    private static let passingCodes: Set<String> = [
        "BadDigest", "ConditionalRequestConflict", "IncompleteBody", "InternalError", "OperationAborted",
        "RequestTimeout", "SlowDown", "XAmzContentSHA256Mismatch",
    ]

    /// Parts of the messages of lasting refusals, in lower case. restic prints a store's message without its code.
    private static let lastingPhrases = [
        "access denied", "accessdenied", "not authorized", "has been disabled", "access key id", "invalidaccesskeyid",
        "signature we calculated", "signaturedoesnotmatch", "bucket does not exist", "nosuchbucket", "quota",
        "cap exceeded", "minimum free drive", "between the request time", "requesttimetooskewed",
        "authorization header is malformed", "using the specified endpoint", "301 moved permanently",
        "400 bad request", "401 unauthorized", "403 forbidden", "507 insufficient storage", "x509: ",
    ]

    private let status: Int
    private let code: String?
    private let message: String?

    /// - Parameter secrets: some stores repeat the request's key in their message.
    package init(status: Int, body: [UInt8], hiding secrets: [String]) {
        let tree = XMLTree.parse(Array(body.prefix(64 << 10)))
        self.status = status
        code = tree?["Code"]?.printable(limit: 60)
        var text = tree?["Message"]
        for secret in secrets.sorted(by: { $0.count > $1.count }) {
            text = text?.replacingOccurrences(of: secret, with: "***")
        }
        message = text?.printable(limit: 300)
    }

    /// Returns the line in which a restic that calls a store itself reports a lasting refusal.
    package static func find(inErrorsOfRestic errors: [UInt8]) -> String? {
        for line in String(decoding: errors, as: UTF8.self).split(separator: "\n").map(String.init)
        where line.hasPrefix("Fatal: ") || line.contains(") returned error, retrying after ") {
            // The names of a bucket and its host may have any words.
            let words = line.lowercased().split(separator: " ").filter { !$0.contains("://") }.joined(separator: " ")
            guard !words.contains("dial tcp"), lastingPhrases.contains(where: { words.contains($0) }) else { continue }
            return line.replacingOccurrences(
                of: " returned error, retrying after [^ ]+:", with: ":", options: .regularExpression)
        }
        return nil
    }

    /// Returns the error, with the store's own words and a fix.
    package func error(host: String, bucket: String) -> OffsiteError {
        let words = (code ?? "HTTP \(status)") + (message.map { " (\($0))" } ?? "")
        return OffsiteError("\(host) refuses with \(words); \(advice(bucket: bucket))", isPassing: isPassing)
    }

    private var isFull: Bool {
        status == 507 || code?.contains("Quota") == true || message?.lowercased().contains("cap exceeded") == true
    }

    private var isPassing: Bool {
        if [408, 429, 499].contains(status) || Self.passingCodes.contains(code ?? "") { return true }
        return status >= 500 && status != 501 && !isFull
    }

    private func advice(bucket: String) -> String {
        if isPassing { return "try again later" }
        if isFull { return "raise the bucket's quota, or free space in it" }
        return switch code ?? "" {
        case "NoSuchBucket": "create the bucket \(bucket) first"
        case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken", "InvalidTokenId":
            "check the two keys; temporary ones do not work, so at AWS take those of an IAM user"
        case "AccessDenied": "let the keys list the bucket, and read, write and delete in it"
        case "AuthorizationHeaderMalformed", "PermanentRedirect", "TemporaryRedirect", "InvalidRegion",
            "IllegalLocationConstraintException":
            "use the host of the bucket's region, and name that by --region"
        case "RequestTimeTooSkewed": "set this machine's clock"
        case "InvalidObjectState": "bring the files back from the archive, and let no lifecycle rule move them there"
        default: "check the URL, and the bucket's settings"
        }
    }
}
