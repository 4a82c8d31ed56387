import Bundles
import ComponentFiles
import FairShares
import GRPC
import Isolation
import LaunchModel
import LocalNode
import Waiting

/// # NodeGit: the agent's service that calls repositories and forges
///
/// ```
///   engine, gateway ── GitCall ──▶ NodeGit ─┬─ GitFolder: git, ssh, git-lfs ──▶ CommitFetch ──▶ WaitingCommits
///                                           └─ WebClient, for a forge's API
/// ```
///
/// An organisation chooses these addresses, and a redirect, a submodule or an LFS server may name further ones. So the
/// programs run as that organisation, and the kernel's isolation rules judge each connection.
///
/// No file of a commit is written under its own name. Its blobs go from a bare repository into one bundle, and the
/// repository is deleted at the end of the call. docs/contributing/decisions/pushes.md gives the reasons.
package struct NodeGit: AgentService {
    private static let slotPause: Duration = .milliseconds(50)

    let context: NodeContext
    private let isolation: Isolation?
    private let calls = Shares(each: 16, assured: 0)
    private let fetches = Shares(each: 2, assured: 0)
    private let waiting = WaitingCommits()

    /// Returns nil on a worker of a secure cluster, which must not see any organisation's login.
    package init?(_ context: NodeContext, isolation: Isolation?) {
        guard context.configuration.holdsCopies else { return nil }
        self.context = context
        self.isolation = isolation
        // An agent that was killed has left its folders.
        try? ComponentFile.remove(GitFolder.parent(in: context))
    }

    package var methods: [RPCMethod] { [RPCMethod(path: GitCall.method)] }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { GitService(self) }

    /// Returns the bytes of the answer. Only a `read` throws.
    func answer(_ call: GitCall) async throws -> [UInt8] {
        if case .read(let ticket, let offset) = call.work { return try await waiting.read(ticket, at: offset) }
        var answer = GitCall.Answer()
        do { answer = try await perform(call) } catch let fault as GitFault {
            answer.fault = fault
        } catch {
            // The node itself has failed, so another one may succeed.
            let node = context.configuration.nodeName
            let cause = GitFault.Cause(.nodeFailed, of: node)
            answer.fault = GitFault(.busy, line: "the node \(node) cannot run git: \(error)", cause: cause)
        }
        return answer.json
    }

    private func perform(_ call: GitCall) async throws -> GitCall.Answer {
        var pool = calls
        if case .fetch = call.work { pool = fetches }
        let slot = try await takeSlot(of: pool, for: call.organisation)
        defer { slot.hold() }
        var answer = GitCall.Answer()
        switch call.work {
        case .look(let url, let choice):
            let remote = try GitRemote(text: url, login: call.login)
            answer.sighting = try await withFolder(for: call, usesSSH: remote.url.scheme == .ssh) { folder in
                try await folder.look(at: remote, for: choice)
            }
        case .fetch(let url, let commit):
            let remote = try GitRemote(text: url, login: call.login)
            let packed: CommitFetch.Outcome = try await withFolder(for: call, usesSSH: remote.url.scheme == .ssh) {
                folder in
                try await CommitFetch(folder: folder, source: remote).run(commit)
            }
            let ticket = waiting.add(packed.files, holding: slot)
            answer.fetched = GitCall.Fetched(
                commit: packed.commit, bundle: packed.files.bundle, ticket: ticket, warnings: packed.warnings)
        case .forge(let request):
            answer.forge = try await send(request, for: call.organisation)
        case .key:
            let login: GitLogin = try await withFolder(for: call, usesSSH: true) { try await $0.makeKey() }
            answer.privateKey = login.privateKey
            answer.publicKey = login.publicKey
        case .read: break
        }
        return answer
    }

    private func takeSlot(of pool: Shares, for organisation: String) async throws -> Shares.Slot {
        var slot: Shares.Slot?
        try await poll(every: Self.slotPause, atMost: Duration.seconds(GitCall.queueSeconds)) {
            slot = pool.take(for: organisation)
            return slot != nil
        }
        guard let slot else {
            let cause = GitFault.Cause(.nodesBusy)
            throw GitFault(.busy, "the nodes are busy with other repositories; try again soon", cause: cause)
        }
        return slot
    }

    private func withFolder<Value>(for call: GitCall, usesSSH: Bool, _ body: (GitFolder) async throws -> Value)
        async throws -> Value
    {
        let place = "\(GitFolder.parent(in: context))/\(String(UInt64.random(in: 0 ... .max), radix: 16))"
        let result: Result<Value, any Error>
        do {
            let folder = try await GitFolder.make(at: place, for: call, usesSSH: usesSSH, context, isolation)
            result = .success(try await body(folder))
        } catch { result = .failure(error) }
        // A program that was just killed may write once more.
        _ = try? await blocking { () throws -> Void in
            do { try ComponentFile.remove(place) } catch { try ComponentFile.remove(place) }
        }
        return try result.get()
    }
}
