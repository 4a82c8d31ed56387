import Foundation
import GRPC
import LaunchModel
import NIOCore
import NIOHTTP1
import Release
import TLS
import WebClient

/// The destination of one signal, with the settings of OpenTelemetry's exporter specification.
package struct Receiver: Sendable {
    private struct LongAnswer: Error {}

    private static let mostAnswerBytes = 1 << 20

    package let signal: Signal
    let url: WebURL
    let compresses: Bool
    let timeout: TimeAmount
    private let attributes: [String: String]
    private let fixedHeaders: RequestHeaders
    private let headersFile: String?
    private let client: WebClient

    /// A flag wins over a signal's own variable, which wins over the common one.
    ///
    /// - Parameters:
    ///   - endpoint: the base URL of `--otlp-endpoint`.
    ///   - authorities: the file of `--otlp-cacert`.
    package init(
        _ signal: Signal, endpoint: String? = nil, headersFile: String? = nil, authorities: String? = nil,
        environment: [String: String]
    ) throws {
        let variables = Variables(signal: signal, environment: environment)
        self.signal = signal
        self.headersFile = headersFile
        url = try variables.url(flag: endpoint)
        _ = try variables.read("PROTOCOL", "http/protobuf, the only one supported") { $0 == "http/protobuf" ? $0 : nil }
        compresses = try variables.read("COMPRESSION", "gzip or none") { ["gzip": true, "none": false][$0] } ?? true
        let milliseconds = try variables.read("TIMEOUT", "milliseconds from 1 to 600000") {
            Int64($0).flatMap { (1...600_000).contains($0) ? $0 : nil }
        }
        timeout = .milliseconds(milliseconds ?? 10_000)
        let resource = "OTEL_RESOURCE_ATTRIBUTES"
        let pairs = try RequestHeaders.pairs(environment[resource] ?? "", of: resource)
        attributes = Dictionary(pairs.map { ($0.name, $0.value) }) { _, last in last }
        var headers = RequestHeaders()
        if let list = variables["HEADERS"] { try headers.add(list: list.value, of: list.name) }
        fixedHeaders = headers
        let tls = try variables.tls(authorities: authorities, for: url)
        client = WebClient(proxies: ProxyRules(environment: environment), connectTimeout: timeout) {
            try tls ?? TLSClient()
        }
        _ = try currentHeaders()
    }

    /// The URL without its query, which may hold a key.
    var shownURL: String { String(url.description.prefix { $0 != "?" }) }

    /// Reads the file for each request, so that a token can be replaced without a restart.
    func currentHeaders() throws(SettingError) -> RequestHeaders {
        var headers = fixedHeaders
        guard let headersFile else { return headers }
        guard let text = try? String(contentsOfFile: headersFile, encoding: .utf8) else {
            throw SettingError("--otlp-headers-file: cannot read \(headersFile) as text; check its path and its owner")
        }
        try headers.add(lines: text, of: headersFile)
        return headers
    }

    /// Posts the rows once. It follows no redirect, which would carry the credentials elsewhere.
    func send(_ rows: [QueuedRow]) async -> Outcome {
        do {
            let own = try currentHeaders()
            var outcome = try await post(RequestBody.encode(rows, attributes: attributes), headers: own)
            outcome.message = String(own.hide(in: outcome.message).unicodeScalars.prefix(500))
            // Such an answer may quote a credential in a form that cannot be recognised.
            if outcome.status == 401 || outcome.status == 403 { outcome.message = "check the export's headers" }
            return outcome
        } catch WebClient.Failure.unreachable(let reason), WebClient.Failure.unacceptable(let reason) {
            return Outcome(kind: .unavailable(retryAfter: nil), message: reason)
        } catch WebClient.Failure.timedOut {
            return Outcome(kind: .unavailable(retryAfter: nil), message: "the request has timed out")
        } catch { return Outcome(kind: .unavailable(retryAfter: nil), message: "\(error)") }
    }

    private func post(_ message: [UInt8], headers own: RequestHeaders) async throws -> Outcome {
        var headers: HTTPHeaders = [
            "Content-Type": "application/x-protobuf", "User-Agent": "megam-analytics/\(Release.version)",
        ]
        for (name, value) in own.values { headers.replaceOrAdd(name: name, value: value) }
        var body = message
        if compresses, let packed = message.withUnsafeBytes({ Gzip.compress($0) }) {
            body = Array(buffer: packed)
            headers.add(name: "Content-Encoding", value: "gzip")
        }
        var head: (status: Int, headers: HTTPHeaders) = (0, [:])
        var answer: [UInt8] = []
        func receive(_ piece: WebClient.Piece) throws {
            switch piece {
            case .head(let status, let headers): head = (status, headers)
            case .body(let bytes): answer += bytes.readableBytesView
            }
            if answer.count > Self.mostAnswerBytes { throw LongAnswer() }
        }
        do {
            try await client.stream(
                .POST, url, headers: headers, body: body, patience: timeout, onConnection: {}, receive: receive)
        } catch is LongAnswer {
            // Discard a body that is too long, and judge the answer by its status and headers.
            answer = []
        }
        return Outcome(status: head.status, headers: head.headers, body: answer, now: Timestamp.now.milliseconds)
    }
}

/// The variables `OTEL_EXPORTER_OTLP_…` as one signal sees them. An empty one counts as unset.
private struct Variables {
    let signal: Signal
    let environment: [String: String]

    subscript(option: String) -> (name: String, value: String, isOwn: Bool)? {
        for isOwn in [true, false] {
            let name = "OTEL_EXPORTER_OTLP_" + (isOwn ? "\(signal.rawValue.uppercased())_\(option)" : option)
            if let value = environment[name], !value.isEmpty { return (name, value, isOwn) }
        }
        return nil
    }

    func read<Value>(_ option: String, _ form: String, _ parse: (String) -> Value?) throws -> Value? {
        guard let variable = self[option] else { return nil }
        guard let value = parse(variable.value.lowercased()) else {
            throw SettingError("\(variable.name) \"\(variable.value)\": write \(form)")
        }
        return value
    }

    /// The errors leave the URL out, because it may hold a password.
    func url(flag: String?) throws -> WebURL {
        let given: (name: String, value: String, isOwn: Bool)? = flag.map { ("--otlp-endpoint", $0, false) }
        guard let (name, text, isOwn) = given ?? self["ENDPOINT"] else {
            throw SettingError("the \(signal) have no receiver; give --otlp-endpoint or OTEL_EXPORTER_OTLP_ENDPOINT")
        }
        guard let url = WebURL(text) else { throw SettingError("\(name): write a URL, as http://collector:4318") }
        guard URLComponents(string: text)?.user == nil else {
            throw SettingError("\(name): put the login in --otlp-headers-file, as Authorization: Basic …")
        }
        return isOwn ? url : url.appending("v1/\(signal)")
    }

    func tls(authorities flag: String?, for url: WebURL) throws -> TLSClient? {
        guard url.isSecure else {
            if flag != nil { throw SettingError("--otlp-cacert: the receiver of \(signal) needs an https URL for it") }
            return nil
        }
        let (certificate, key) = (self["CLIENT_CERTIFICATE"]?.value, self["CLIENT_KEY"]?.value)
        guard (certificate == nil) == (key == nil) else {
            throw SettingError("set both OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and …_CLIENT_KEY, or neither")
        }
        let identity = certificate.flatMap { certificate in key.map { (certificate: certificate, key: $0) } }
        do { return try TLSClient(authorities: flag ?? self["CERTIFICATE"]?.value, identity: identity) } catch {
            throw SettingError("TLS of the OTLP export: \(error)")
        }
    }
}
