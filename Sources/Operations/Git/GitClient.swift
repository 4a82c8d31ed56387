import AgentClient
import Bundles
import Dispatch
import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import Trust
import Waiting

/// Calls repositories and forges for an organisation. A voter's agent makes each call, under the organisation's isolation
/// rules.
package struct GitClient: Sendable {
    private static let mostPeers = 3

    private let client: EtcdClient
    private let organisation: String

    package init(_ client: EtcdClient, organisation: String) {
        self.client = client
        self.organisation = organisation
    }

    /// Returns a new ed25519 key in OpenSSH's forms.
    ///
    /// - Throws: `GitFault`.
    package func makeKey() async throws -> (privateKey: String, publicKey: String) {
        let answer = try await ask(GitCall(.key, for: organisation))
        guard let privateKey = answer.privateKey, let publicKey = answer.publicKey else { throw Self.emptyAnswer }
        return (privateKey, publicKey)
    }

    /// Finds the wanted commit. Every `GitFault` is in the result.
    ///
    /// - Throws: only errors of the store, and `CancellationError`.
    package func look(at url: GitURL, for choice: GitChoice, login: GitLogin?) async throws -> GitObservation {
        let call = GitCall(.look(url: url.description, choice: choice), for: organisation, login: login)
        do { return try await ask(call).sighting ?? GitObservation(fault: Self.emptyAnswer) } catch let fault
            as GitFault
        {
            return GitObservation(fault: fault)
        }
    }

    /// Fetches a commit. Its `ref` is fetched only if the host refuses the id.
    ///
    /// - Throws: `GitFault`.
    package func fetch(_ commit: GitCommit, from url: GitURL, login: GitLogin?) async throws -> FetchedCommit {
        let call = GitCall(.fetch(url: url.description, commit: commit), for: organisation, login: login)
        return try await withAgent(mayRepeat: true) { agent -> FetchedCommit in
            let answer = try await Self.send(call, to: agent, seconds: GitLimits.fetchSeconds)
            guard let fetched = answer.fetched else { throw Self.emptyAnswer }
            let files = try await download(fetched, from: agent)
            return FetchedCommit(commit: fetched.commit, files: files, warnings: fetched.warnings)
        }
    }

    /// Sends a request to a forge's API.
    ///
    /// - Throws: `GitFault` (unreachable or busy), only if there is no HTTP answer.
    package func call(_ request: ForgeRequest) async throws -> ForgeAnswer {
        // An agent that was lost during the call may have posted the comment.
        let answer = try await ask(GitCall(.forge(request), for: organisation), mayRepeat: request.method != "POST")
        guard let forge = answer.forge else { throw Self.emptyAnswer }
        return forge
    }

    private static var emptyAnswer: GitFault {
        GitFault(.busy, "an agent's answer cannot be read; upgrade gulpd", cause: GitFault.Cause(.unreadableAnswer))
    }

    private func ask(_ call: GitCall, mayRepeat: Bool = true) async throws -> GitCall.Answer {
        try await withAgent(mayRepeat: mayRepeat) { agent -> GitCall.Answer in
            try await Self.send(call, to: agent, seconds: GitLimits.lookSeconds)
        }
    }

    /// - Parameter seconds: the agent's own limit for the work.
    private static func send(_ call: GitCall, to agent: RPCClient, seconds: Int) async throws -> GitCall.Answer {
        let timeout = TimeAmount.seconds(Int64(seconds + 2 * GitCall.queueSeconds))
        let bytes: [UInt8] = try await agent.unary(path: GitCall.method, message: call.json, timeout: timeout)
        guard let answer = try? GitCall.Answer(json: bytes) else { throw emptyAnswer }
        if let fault = answer.fault { throw fault }
        return answer
    }

    private func download(_ fetched: GitCall.Fetched, from agent: RPCClient) async throws -> PackedBundle {
        let size = Int(min(fetched.bundle.bytes, Int64(BundleLimits.packedBytes)))
        let file = try OpenFile.scratch()
        var offset = 0
        while offset < size {
            let call = GitCall(.read(ticket: fetched.ticket, offset: offset), for: organisation)
            let piece: [UInt8] = try await agent.unary(path: GitCall.method, message: call.json, timeout: .minutes(1))
            if piece.isEmpty { break }
            try await DispatchQueue.global().result { () throws -> Void in try file.append(piece) }
            offset += piece.count
        }
        let files: PackedBundle = try await DispatchQueue.global().result { try PackedBundle(file: file) }
        guard files.bundle == fetched.bundle else { throw BundleError("the commit has arrived damaged") }
        return files
    }

    /// Runs `body` on a connection, and goes on to the next agent after one that is busy or cannot be reached.
    ///
    /// - Parameter mayRepeat: whether it also goes on after a failure during the call.
    private func withAgent<Value>(mayRepeat: Bool, _ body: (RPCClient) async throws -> Value) async throws -> Value {
        let peers = try await Peer.holders(in: client).ranked(for: organisation)
        var last = GitFault(
            .busy, "no node that can run git is up; start a voter's gulpd with --agent",
            cause: GitFault.Cause(.noNode))
        for peer in peers.prefix(Self.mostPeers) {
            var isConnected = false
            do {
                let agent = try await connect(to: peer)
                defer { Task { await agent.close() } }
                isConnected = true
                return try await body(agent)
            } catch let fault as GitFault {
                try Task.checkCancellation()
                guard fault.kind == .busy else { throw fault }
                last = fault
            } catch {
                try Task.checkCancellation()
                let reason: String = (error as? RPCError)?.message ?? "\(error)"
                let text: String = "the node \(peer.name) cannot run git: \(reason)".printable(limit: 300)
                last = GitFault(.busy, text, cause: GitFault.Cause(.nodeFailed, of: peer.name))
                if isConnected, !mayRepeat { break }
            }
        }
        throw last
    }

    /// The call has a login, so the node must prove that it is a voter.
    private func connect(to peer: Peer) async throws -> RPCClient {
        var options = RPCClientOptions()
        // JSON may spell each byte of a forge's 4 MiB with six.
        options.maxReceiveBytes = 32 << 20
        // A fetch may take minutes, so only pings show a dead node.
        options.keepaliveInterval = .seconds(10)
        options.keepaliveTimeout = .seconds(30)
        let endpoint = try EtcdEndpoint(peer.address)
        return try await client.connect(
            toAgentOf: peer.name, at: endpoint, mustBeVoter: true, timeout: .seconds(3), options: options)
    }
}
