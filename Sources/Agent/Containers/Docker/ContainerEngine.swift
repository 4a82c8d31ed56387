import Foundation
import NIOCore
import NIOHTTP1
import Synchronization
import WebClient

/// An engine at one address. This file carries requests and answers; the extensions have the calls.
package final class ContainerEngine: Sendable {
    struct Request {
        var method = HTTPMethod.GET
        var path: String
        var query: KeyValuePairs<String, String> = [:]
        var moreQuery: KeyValuePairs<String, String> = [:]
        var headers: HTTPHeaders = [:]
        var body: (any Encodable)?
        var patience = TimeAmount.seconds(10)
        var bodyMayIdle = false
        /// A tar archive to send in place of ``body``.
        var upload: TarStream?
        /// The version of the API that a path of podman's own needs; nil for the agreed one.
        var version: String?
    }

    /// The most bytes of an answer that is read whole.
    static let largestAnswerBytes = 16 << 20
    /// Docker 29 refuses versions before 1.44, and older engines refuse versions after their own.
    private static let newestMinorVersion = 44

    /// `unix:///PATH` or `tcp://HOST:PORT`.
    package let address: String
    let peer: WebClient.Peer
    private let client = WebClient(connectTimeout: .seconds(5))
    private let minorVersion = Mutex<Int?>(nil)
    private let knownAsPodman = Mutex<Bool?>(nil)

    /// Opens no connection. Returns nil if the address has neither form.
    package init?(_ address: String) {
        if address.hasPrefix("unix:///") {
            peer = .unix(path: String(address.dropFirst("unix://".count)))
        } else if let url = URLComponents(string: address), url.scheme == "tcp", let host = url.host,
            let port = url.port, (1...65_535).contains(port)
        {
            peer = .tcp(host: host.filter { !"[]".contains($0) }, port: port)
        } else {
            return nil
        }
        self.address = address
    }

    /// Passes on the pieces of a successful answer.
    func stream(_ request: Request, receive: (WebClient.Piece) throws -> Void) async throws {
        do {
            var request = request
            let agreed = "1.\(try await agreeOnVersion())"
            request.path = "/v\(request.version ?? agreed)\(request.path)"
            try await exchange(request, receive: receive)
        } catch {
            // The engine has understood the request, so it still speaks this version.
            if case DockerError.refused(let status, _) = error, [404, 409].contains(status) { throw error }
            // Another release of the engine may answer next time.
            minorVersion.withLock { $0 = nil }
            if case DockerError.noAnswer = error { knownAsPodman.withLock { $0 = nil } }
            throw error
        }
    }

    /// Whether the engine is podman. It is asked again only after an outage, in which another may have taken its place.
    package func isPodman() async throws -> Bool {
        if let known = knownAsPodman.withLock({ $0 }) { return known }
        let isPodman = try await unlessMissing { try await send(Request(path: "/libpod/_ping")) } != nil
        knownAsPodman.withLock { $0 = isPodman }
        return isPodman
    }

    @discardableResult
    func send(_ request: Request) async throws -> Data {
        var body = Data()
        try await stream(request) { piece in
            if case .body(let bytes) = piece { body.append(contentsOf: bytes.readableBytesView) }
            if body.count > Self.largestAnswerBytes { throw noAnswer("its answer is longer than 16 MiB") }
        }
        return body
    }

    func decode<Answer: Decodable>(_ type: Answer.Type, from request: Request) async throws -> Answer {
        let body = try await send(request)
        do { return try JSONDecoder.engine.decode(type, from: body) } catch {
            throw noAnswer("its answer to \(request.path) is not that of the Docker Engine API")
        }
    }

    /// Returns nil if the engine answers that the subject does not exist.
    func unlessMissing<Answer>(_ call: () async throws -> Answer) async throws -> Answer? {
        do { return try await call() } catch DockerError.refused(status: 404, _) { return nil }
    }

    func noAnswer(_ reason: String) -> DockerError { .noAnswer(engine: address, reason: reason) }

    private func agreeOnVersion() async throws -> Int {
        if let known = minorVersion.withLock({ $0 }) { return known }
        var offered: String?
        _ = try await unlessMissing {
            try await exchange(Request(path: "/_ping")) { piece in
                if case .head(_, let headers) = piece { offered = headers.first(name: "API-Version") }
            }
        }
        guard let offered, offered.hasPrefix("1."), let minor = Int(offered.dropFirst(2)) else {
            throw noAnswer("the server there does not speak the Docker Engine API")
        }
        let agreed = min(minor, Self.newestMinorVersion)
        minorVersion.withLock { $0 = agreed }
        return agreed
    }

    private func exchange(_ request: Request, receive: (WebClient.Piece) throws -> Void) async throws {
        let body = try request.body.map { Array(try JSONEncoder.engine.encode($0)) } ?? []
        let query = [request.query, request.moreQuery].joined().map { "\($0)=\(Self.escape($1))" }.joined(
            separator: "&")
        let length = request.upload?.bytes ?? body.count
        var head = HTTPRequestHead(
            version: .http1_1, method: request.method,
            uri: Self.escape(request.path) + (query.isEmpty ? "" : "?\(query)"),
            headers: ["Host": "localhost", "Content-Type": "application/json", "Content-Length": "\(length)"])
        if request.upload != nil {
            head.headers.replaceOrAdd(name: "Content-Type", value: "application/x-tar")
        }
        head.headers.add(contentsOf: request.headers)
        var (status, complaint) = (0, Data())
        do {
            try await client.stream(
                head, body: body, moreBody: request.upload?.next, to: peer, patience: request.patience,
                bodyMayIdle: request.bodyMayIdle
            ) { piece in
                if case .head(let code, _) = piece { status = code }
                if status / 100 == 2 { return try receive(piece) }
                if case .body(let bytes) = piece, complaint.count < 16 << 10 { complaint += bytes.readableBytesView }
            }
        } catch let failure as WebClient.Failure {
            switch failure {
            case .unreachable(let reason), .unacceptable(let reason): throw noAnswer(reason)
            case .timedOut: throw noAnswer("it was silent for \(request.patience.nanoseconds / 1_000_000_000) s")
            }
        }
        guard status / 100 == 2 else {
            let text = Complaint(complaint)?.message ?? "HTTP \(status) \(String(decoding: complaint, as: UTF8.self))"
            throw DockerError.refused(status: status, message: Complaint.shortened(text))
        }
    }

    private static func escape(_ text: String) -> String {
        text.addingPercentEncoding(withAllowedCharacters: .alphanumerics.union(.init(charactersIn: "-._/:@"))) ?? ""
    }
}
