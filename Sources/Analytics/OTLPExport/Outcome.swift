import Foundation
import NIOHTTP1
import TextParsing

/// The result of one request, by the rules of OTLP/HTTP.
struct Outcome: Equatable, Sendable {
    enum Kind: Equatable {
        /// `rejected` counts the lines or data points of a partial success, which must not be sent again.
        case accepted(rejected: Int64)
        /// There was no answer, or one that OTLP calls retryable.
        case unavailable(retryAfter: Duration?)
        case tooLarge
        case badData
        /// Any other answer. It usually means a wrong address or credential, but it may be about the data.
        case refused
    }

    /// A mistaken header must not stop the export for days.
    static let longestRetryAfterSeconds: Int64 = 900

    var kind: Kind
    /// nil without an answer.
    var status: Int?
    /// The receiver's explanation, or the error of the connection. It is only for the log.
    var message = ""
}

extension Outcome {
    /// - Parameter now: milliseconds since 1970, for a `Retry-After` that is a date.
    init(status: Int, headers: HTTPHeaders, body: [UInt8], now: Int64) {
        let type = headers.first(name: "content-type")?.lowercased() ?? ""
        let fields = type.hasPrefix("application/x-protobuf") ? ProtobufFields(body[...]) : nil
        // Field 2 of google.rpc.Status is its message. Proxies and some receivers answer in plain text.
        var explanation = fields?.delimited[2] ?? (fields == nil ? body[...] : [])
        switch status {
        // A login page or a web site answers 200 too, and would swallow every line.
        case 200..<300 where type.hasPrefix("text/html"):
            kind = .refused
            explanation = ArraySlice("the answer is a web page; check the URL".utf8)
        case 200..<300:
            let partial = fields?.delimited[1].flatMap { ProtobufFields($0) }
            let rejected = Int64(truncatingIfNeeded: partial?.varints[1] ?? 0)
            kind = .accepted(rejected: min(max(0, rejected), 1 << 32))
            explanation = partial?.delimited[2] ?? []
        case 429, 502, 503, 504:
            kind = .unavailable(retryAfter: headers.first(name: "retry-after").flatMap { Self.pause($0, now: now) })
        case 413: kind = .tooLarge
        case 400, 422: kind = .badData
        default: kind = .refused
        }
        self.status = status
        message = String(decoding: explanation, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    }

    private static func pause(_ retryAfter: String, now: Int64) -> Duration? {
        var seconds = Int64(retryAfter)
        if seconds == nil, let date = try? TimeText.date(retryAfter) {
            seconds = (date.span.lowerBound - now + 999) / 1_000
        }
        return seconds.map { .seconds(min(max(0, $0), longestRetryAfterSeconds)) }
    }
}
