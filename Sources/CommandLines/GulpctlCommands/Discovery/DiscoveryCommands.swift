import Certificates
import EtcdAPI
import Foundation
import MemberIdentity
import Trust
import Waiting
import WebClient

/// `gulpctl discovery …`: makes tokens in a running cluster, by which other clusters are founded.
enum DiscoveryCommands {
    static let command = Command.group(
        "discovery", "Make discovery URLs for new clusters", [new, ShowCommand.command])

    private static let new = Command(
        name: "discovery new", summary: "Print a new URL for gulp-join, gulpd --discovery or etcd --discovery",
        arguments: "",
        details: "The token is kept in this cluster under /_etcd/registry/, and every member serves it.",
        flags: [
            CommandFlag(name: "size", defaultValue: .int(3), help: "how many members found the new cluster"),
            .string(
                "base-url", "", "where the new machines reach this cluster, if not at the answering member's client URL"
            ),
            .bool("secure", "found a secure cluster; the URL's part after # is its secret, which no service gets"),
            .bool("token-only", "print a token for --discovery-token instead; this also works on etcd"),
        ]
    ) { invocation in
        guard invocation.flags.arguments.isEmpty else {
            throw CommandFailure("discovery new accepts no arguments; give the size by --size", .badArguments)
        }
        let size = Int(clamping: invocation.flags.int("size"))
        guard DiscoveryProtocol.sizes.contains(size) else {
            throw CommandFailure(
                "--size must be from 1 to \(DiscoveryProtocol.sizes.upperBound); 3 and 5 are usual", .badArguments)
        }
        let secret = invocation.flags.bool("secure") ? SecretKey.random() : nil
        guard secret == nil || !invocation.flags.bool("token-only") else {
            throw CommandFailure("a secure cluster needs a URL for its secret; leave --token-only out", .badArguments)
        }
        let (_, connection) = try invocation.open()
        let token = secret.map { SecureToken.make(secret: $0, size: size) } ?? DiscoveryProtocol.newToken()
        var output = token
        if !invocation.flags.bool("token-only") {
            let url = try await base(invocation, connection).appending(token)
            try await checkServed(url, invocation)
            output = url.description
            if let secret {
                output = JoinURL(base: .discovery(output), role: .voter, secret: secret, anchor: .founders(size)).text
            }
        }
        var request = Etcdserverpb_PutRequest()
        request.key = Data(TokenKeys(token).size.utf8)
        request.value = Data("\(size)".utf8)
        _ = try await connection.call(.put, request, mayRepeat: true, at: nil)
        invocation.console.write(output + "\n")
    }

    private static func base(_ invocation: Invocation, _ connection: any EtcdConnection) async throws -> WebURL {
        var text = invocation.flags.string("base-url")
        if text.isEmpty {
            let urls = try await clientURLs(connection, within: invocation.options.commandTimeout)
            text = urls.compactMap { try? MemberURL($0) }.discoveryBase?.text ?? ""
        }
        guard let url = WebURL(text) else { throw CommandFailure("give --base-url as http://HOST:PORT", .badArguments) }
        return url
    }

    /// Returns the answering member's URLs, and then the voters'. A new cluster lists none until it has a leader, so this waits.
    private static func clientURLs(_ connection: any EtcdConnection, within time: Duration) async throws -> [String] {
        var urls: [String] = []
        try await poll(every: .milliseconds(100), atMost: time) {
            let list = try await connection.call(.memberList, Etcdserverpb_MemberListRequest())
            let members = list.members.filter { $0.id == list.header.memberID } + list.members.filter { !$0.isLearner }
            urls = members.flatMap(\.clientUrls)
            return !urls.isEmpty
        }
        if !urls.isEmpty { return urls }
        throw CommandFailure(
            "the cluster has not formed within --command-timeout; start its other founders, or wait longer", .error)
    }

    /// etcd and older versions of gulpd would store the token but not serve it.
    private static func checkServed(_ url: WebURL, _ invocation: Invocation) async throws {
        guard
            let answer = try? await invocation.webClient(connectTimeout: .seconds(2)).request(url, timeout: .seconds(5))
        else {
            return invocation.console.writeError(
                "WARNING: the URL does not answer from here; if new machines cannot reach it, use --base-url\n")
        }
        guard V2Answer(json: answer.body) != nil else {
            throw CommandFailure(
                "the server of \(url) serves no discovery URLs; use --token-only, or another --base-url", .badFeature)
        }
    }
}
