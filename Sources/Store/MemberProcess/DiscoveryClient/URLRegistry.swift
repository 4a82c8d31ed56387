import GulpdFlags
import MemberIdentity
import NIOCore
import WebClient

/// A token at a service that speaks etcd's v2 protocol.
struct URLRegistry: Registry {
    let token: String
    private let url: WebURL
    private let client: WebClient
    private let timeout: TimeAmount

    init(_ text: String, _ settings: DiscoverySettings) throws(DiscoveryError) {
        guard let url = WebURL(text) else {
            throw DiscoveryError("--discovery is not a URL; write http://HOST:PORT/TOKEN or https://HOST/TOKEN")
        }
        let proxy = WebURL(settings.proxy.contains("://") ? settings.proxy : "http://\(settings.proxy)")
        guard proxy != nil || settings.proxy.isEmpty else {
            throw DiscoveryError("--discovery-proxy is not the URL of an HTTP proxy; write http://HOST:PORT")
        }
        token = text
        self.url = url
        timeout = .nanoseconds(settings.requestTimeoutNanoseconds)
        client = WebClient(
            proxies: proxy.map(ProxyRules.always) ?? .direct,
            connectTimeout: .nanoseconds(settings.dialTimeoutNanoseconds)
        ) {
            try settings.makeTLSClient()
        }
    }

    var label: String { "--discovery \(url)" }

    func read(_ path: String) async throws -> String? {
        let answer = try await request(url.appending(path, query: ["quorum": "true"]))
        let body = V2Answer(json: answer.body)
        // discovery.etcd.io reports the errors of its store as a 400 in plain text.
        if answer.status == 404 || (answer.status == 400 && body == nil) { return nil }
        guard answer.status == 200, let value = body?.node?.value else {
            throw DiscoveryError.badService("it answers a read of \(path) with \(answer.summary)")
        }
        return value
    }

    func write(_ note: Note, _ value: String) async throws {
        let answer = try await request(url.appending(note.path), putting: value)
        guard answer.status / 100 == 2 else {
            throw DiscoveryError.badService("it refuses \(note.path): \(answer.summary)")
        }
    }

    func list() async throws -> Listing {
        let answer = try await request(url.appending("", query: ["quorum": "true"]))
        guard answer.status == 200, let entries = Self.entries(in: answer.body) else {
            throw DiscoveryError.badService("it lists the members as \(answer.summary)")
        }
        let index = answer.headers.first(name: "X-Etcd-Index").flatMap { Int64($0) }
        return Listing(entries: entries, index: index ?? entries.map(\.createdIndex).max() ?? 0)
    }

    /// Returns nil if the body is no directory, or does not tell the order of its keys.
    static func entries(in body: [UInt8]) -> [Listing.Entry]? {
        guard let directory = V2Answer(json: body)?.node, directory.dir == true else { return nil }
        var entries: [Listing.Entry] = []
        for node in directory.nodes ?? [] {
            guard let id = node.key?.split(separator: "/").last else { return nil }
            if id.hasPrefix("_") { continue }
            guard let index = node.createdIndex else { return nil }
            entries.append(Listing.Entry(id: String(id), value: node.value ?? "", createdIndex: index))
        }
        return entries
    }

    func register(_ registration: Registration) async throws -> String? {
        let answer = try await request(
            url.appending(registration.id, query: ["prevExist": "false"]), putting: registration.value)
        return answer.status / 100 == 2 ? nil : answer.summary
    }

    func wait(after index: Int64) async throws {
        let watch = url.appending("", query: ["wait": "true", "recursive": "true", "waitIndex": "\(index &+ 1)"])
        // The token is read again however the wait ends, and that read reports a service that is unreachable.
        do { _ = try await client.request(watch, timeout: .seconds(30)) } catch is WebClient.Failure {
        } catch is ProxyError {}
    }

    private func request(_ url: WebURL, putting value: String? = nil) async throws -> WebClient.Answer {
        let form = value.map { "value=" + $0.utf8.map { ($0 < 16 ? "%0" : "%") + String($0, radix: 16) }.joined() }
        do {
            let answer = try await client.request(url, putting: form, timeout: timeout)
            if answer.status >= 500 || [408, 429].contains(answer.status) {
                throw ServiceAway(reason: "\(self.url): \(answer.summary)")
            }
            return answer
        } catch let error as ProxyError {
            throw DiscoveryError.badService(error.description)
        } catch let failure as WebClient.Failure {
            switch failure {
            case .unreachable(let reason): throw ServiceAway(reason: "\(self.url): \(reason)")
            case .timedOut: throw ServiceAway(reason: "\(self.url): no answer within --discovery-request-timeout")
            case .unacceptable(let reason): throw DiscoveryError.badService(reason)
            }
        }
    }
}

extension WebClient.Answer {
    fileprivate var summary: String { "HTTP \(status) \(quoted(String(decoding: body, as: UTF8.self)))" }
}
