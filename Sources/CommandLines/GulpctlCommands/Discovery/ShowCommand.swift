import EtcdClient
import MemberIdentity
import NIOCore
import Trust
import WebClient

/// `gulpctl discovery show`.
enum ShowCommand {
    static let command = Command(
        name: "discovery show", summary: "Print the size of a discovery URL and who has registered", arguments: "URL",
        details: "Exits with 1 if the token is unknown, and with 2 if the service cannot be asked.", flags: []
    ) { invocation in
        guard invocation.flags.arguments.count == 1, let url = WebURL(try withoutSecret(invocation.argument(0))) else {
            throw CommandFailure("discovery show needs one discovery URL", .badArguments)
        }
        guard let size = try await read(DiscoveryProtocol.sizePath, at: url, invocation)?.value.flatMap({ Int($0) })
        else {
            throw CommandFailure(
                "unknown discovery token: \(url) has no size; check it, or make one with gulpctl discovery new", .error)
        }
        var lines = ["size: \(size)"]
        let nodes = try await read("", at: url, invocation)?.nodes ?? []
        for node in nodes.sorted(by: { ($0.createdIndex ?? 0) < ($1.createdIndex ?? 0) }) {
            guard let id = node.key?.split(separator: "/").last, !id.hasPrefix("_") else { continue }
            let founder = Registration(id: String(id), value: node.value ?? "").flatMap(Founder.init)?.member
            let urls = founder.map { founder in founder.peerURLs.map { "\(founder.name)=\($0)" } }
            lines.append("\(id): \(urls?.joined(separator: ",") ?? node.value ?? "")")
        }
        if let peers = try await read(Note.peers.path, at: url, invocation)?.value {
            lines.append("members now: \(peers)")
        }
        // A service must not steer the terminal.
        for line in lines { invocation.console.write(line.utf8.filter { $0 >= 0x20 } + [0x0a]) }
    }

    /// Returns the reason for which a discovery URL leads no machine anywhere; nil if its service knows the token.
    static func fault(of url: WebURL, _ invocation: Invocation) async -> String? {
        do {
            let size = try await read(DiscoveryProtocol.sizePath, at: url, invocation)?.value
            return size == nil ? "the discovery service does not know \(url)" : nil
        } catch {
            return (error as? CommandFailure)?.text ?? "\(error)"
        }
    }

    private static func withoutSecret(_ text: String) throws -> String {
        guard JoinURL.isMeant(by: text) else { return text }
        do { return try JoinURL(text).description } catch { throw CommandFailure(error.description, .badArguments) }
    }

    private static func read(_ path: String, at url: WebURL, _ invocation: Invocation) async throws -> V2Answer.Node? {
        let client = try invocation.webClient(connectTimeout: TimeAmount(invocation.options.connectTimeout))
        let reason: String
        do {
            let answer = try await client.request(
                url.appending(path), timeout: TimeAmount(invocation.options.commandTimeout))
            if [200, 400, 404].contains(answer.status) { return V2Answer(json: answer.body)?.node }
            reason = "HTTP \(answer.status)"
        } catch WebClient.Failure.unreachable(let text), WebClient.Failure.unacceptable(let text) {
            reason = text
        } catch WebClient.Failure.timedOut {
            reason = "no answer within --command-timeout"
        } catch {
            reason = "\(error)"
        }
        throw CommandFailure("cannot ask \(url): \(reason)", .badConnection)
    }
}

extension Invocation {
    /// A client of discovery URLs, with the TLS settings of the connection flags.
    func webClient(connectTimeout: TimeAmount) throws -> WebClient {
        var settings = EtcdClientOptions()
        try options.withoutUser.access(console).apply(
            to: &settings, endpoints: [EtcdEndpoint(host: "", port: 0, usesTLS: true)])
        let dialler = try Dialler(settings.tls)
        return WebClient(connectTimeout: connectTimeout) { try dialler.tlsClient() }
    }
}
