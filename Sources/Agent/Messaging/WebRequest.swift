import Certificates
import Foundation
import TextParsing

/// A decoded HTTP request. Its methods throw a ``WebReply`` that names the wrong parameter.
struct WebRequest: Sendable {
    let method: String
    let path: [String]
    let body: [UInt8]
    /// The identity in the client's certificate.
    var holder: Identity?
    var authorization: String?
    private(set) var query: [String: String] = [:]

    init(_ method: String, _ target: String, body: [UInt8]) throws {
        func decoded(_ text: Substring) throws -> String {
            guard let plain = String(text.map { $0 == "+" ? " " : $0 }).removingPercentEncoding else {
                throw WebReply(400, error: "the URL has a wrong percent escape")
            }
            return plain
        }
        self.method = method
        self.body = body
        path = try target.prefix { $0 != "?" }.split(separator: "/").map(decoded)
        for pair in target.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
            let name = try decoded(pair.prefix { $0 != "=" })
            guard query.updateValue(try decoded(pair.drop { $0 != "=" }.dropFirst()), forKey: name) == nil else {
                throw WebReply(400, error: "\(name) is given twice")
            }
        }
    }

    /// Refuses other parameters, because a misspelt one would silently get its default.
    func allow(_ names: [String]) throws {
        guard let unknown = query.keys.sorted().first(where: { !names.contains($0) }) else { return }
        let known = names.isEmpty ? "none" : names.joined(separator: ", ")
        let hint = Spelling.nearest(to: unknown, among: names).map { "did you mean \($0)?" }
        throw WebReply(400, error: "there is no parameter \(unknown); \(hint ?? "this route takes \(known)")")
    }

    /// Refuses parameters that were sent in the body, where they have no effect. Any other body is ignored.
    ///
    /// - Parameter defaults: the values that hold without a parameter. A body that only repeats what holds is harmless.
    func refuseInBody(_ names: [String], defaults: [String: String]) throws {
        for (field, value) in bodyFields.prefix(100) {
            guard let name = names.contains(field) ? field : Spelling.nearest(to: field, among: names),
                value == nil || value != query[name] ?? defaults[name]
            else { continue }
            throw WebReply(400, error: "\(field) has no effect in the body; put it into the URL, as ?\(name)=…")
        }
    }

    /// The fields of a JSON object, a form or a multipart form. A value is nil if it is not decoded.
    private var bodyFields: [(name: String, value: String?)] {
        if let object = try? JSONDecoder().decode([String: Scalar].self, from: Data(body)) {
            return object.sorted { $0.key < $1.key }.map { ($0.key, $0.value.text) }
        }
        let text = String(decoding: body, as: UTF8.self)
        if text.hasPrefix("--") {
            return text.components(separatedBy: "form-data; name=\"").dropFirst().map { part in
                let lines = part.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
                return (
                    String(part.prefix { $0 != "\"" }), lines.drop { !$0.isEmpty }.dropFirst().first.map(String.init)
                )
            }
        }
        return text.split { $0 == "&" || $0.isNewline }.filter { $0.contains("=") }.map { pair in
            (String(pair.prefix { $0 != "=" }), pair.drop { $0 != "=" }.dropFirst().removingPercentEncoding)
        }
    }

    /// A JSON value as a query would spell it; nil for anything but a string or a whole number.
    private struct Scalar: Decodable {
        let text: String?

        init(from decoder: any Decoder) {
            text = (try? String(from: decoder)) ?? (try? Int64(from: decoder)).map { "\($0)" }
        }
    }

    /// - Parameter usual: nil if the parameter is required.
    func number(_ name: String, or usual: Int64? = nil) throws -> Int64 {
        guard let number = query[name].map({ Int64($0) }) ?? usual, number >= 0 else {
            throw WebReply(400, error: "\(name) must be a whole number, 0 or more")
        }
        return number
    }

    /// Reads a duration such as `1m30s`, or a number of seconds.
    func duration(_ name: String, or usual: Duration) throws -> Duration {
        guard let text = query[name] else { return usual }
        guard let duration = try? GoDuration.parse(Double(text) == nil ? text : text + "s"), duration >= .zero else {
            throw WebReply(400, error: "\(name) must be a duration such as 30s or 500ms")
        }
        return duration
    }

    /// The time of a long poll.
    func wait() throws -> Duration {
        let wait = try duration("wait", or: .zero)
        guard wait <= .seconds(120) else { throw WebReply(400, error: "wait must be at most 2m; ask again after it") }
        return wait
    }
}
