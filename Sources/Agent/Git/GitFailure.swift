import ChildProcess
import Foundation
import LaunchModel

/// A failed run of git or git-lfs. They end with the same status at any fault, so their words decide its kind.
struct GitFailure: Error {
    private static let signsOfDenial: [String] = [
        "authentication failed", "could not read username", "permission denied (", "error: 401", "error: 403",
        "not found", "could not be found", "does not appear to be a git repository", "access denied",
    ]
    private static let signsOfOutage: [String] = [
        "unable to access", "ssh: connect to host", "could not resolve host", "connection closed", "connection reset",
        "timed out", "kex_exchange_identification", "rpc failed", "early eof", "unexpected disconnect",
        // These are the words of git-lfs.
        "dial tcp", "i/o timeout", "fatal error: server error",
    ]
    /// git adds these lines to every failure of ssh, and git-lfs the last two to a server's error.
    private static let idleLines: [String] = [
        "fatal: Could not read from remote", "Please make sure you have", "and the repository exists",
        "Warning: Permanently added", "Errors logged to", "Use `git lfs logs",
    ]

    let program: String
    let ending: ChildProcess.Ending
    /// The end of standard error.
    let errors: String
    let remote: GitRemote

    /// Whether the host does not hand out a commit by its id, or lacks the commit.
    var refusesID: Bool { says(["not our ref", "unadvertised object", "couldn't find remote ref"]) }

    /// The fault of a failed `git ls-remote`. That fetches no commit, so a fault of the commit means that there are too many
    /// refs.
    var faultOfLook: GitFault {
        guard fault.isOfCommit else { return fault }
        return GitFault(
            .other, "the repository lists too many branches or tags; delete some", cause: GitFault.Cause(.tooManyRefs))
    }

    var fault: GitFault {
        let host = remote.url.host
        if ending == .exited(127) { return GitFault(missing: program, package: program) }
        if ending == .timedOut {
            return GitFault(
                .unreachable, "\(host) has not answered in time", cause: GitFault.Cause(.timedOut, of: host))
        }
        if ending == .tooMuchOutput { return GitFault.tooManyEntries }
        if says(["ssh: not found", "ssh: command not found"]) {
            return GitFault(missing: "ssh", package: "openssh-client")
        }
        if says(["no space left on device"]) {
            return GitFault(.busy, "the node's disk is full; free some space", cause: GitFault.Cause(.diskFull))
        }
        if says(["out of memory"]) { return GitFault.tooManyBytes }
        if says(["host key verification failed"]) {
            let advice = "if that is expected, run megam git set --reset-host-key"
            return GitFault(.hostKey, line: "\(host) shows another SSH key than at the first use; \(advice)")
        }
        if says(["error: 429", "rate limit exceeded"]) {
            return GitFault(
                .busy, "\(host) limits the calls; poll less often", cause: GitFault.Cause(.throttled, of: host))
        }
        if says(Self.signsOfDenial) { return denial }
        if says(Self.signsOfOutage) { return outage }
        // Each forge has its own words for a key that does not open a repository.
        if says(["could not read from remote repository"]) { return denial }
        return GitFault(
            .other, line: "\(program) has failed: \(detail)", cause: GitFault.Cause(.programFailed, of: program))
    }

    /// The program's last words. A host can choose them, and so could repeat the token.
    var detail: String {
        var text = errors
        if let token = remote.login?.token, !token.isEmpty { text = text.replacingOccurrences(of: token, with: "***") }
        let lines = text.split(whereSeparator: \.isNewline).filter { line in
            !Self.idleLines.contains { line.hasPrefix($0) }
        }
        return lines.isEmpty ? "it \(ending)" : lines.suffix(2).joined(separator: "; ")
    }

    private var outage: GitFault {
        let host = remote.url.host
        var code = GitFault.Cause.Code.noConnection
        if says(["timed out"]) { code = .timedOut }
        if says(["certificate"]) { code = .certificate }
        if says(["could not resolve host"]) { code = .unknownHost }
        let cause = GitFault.Cause(code, of: host)
        return GitFault(.unreachable, line: "\(host) cannot be reached: \(detail)", cause: cause)
    }

    private var denial: GitFault {
        var advice =
            "check the URL, and give a token that can read it, with --git-user if the token has a user name of its own"
        if remote.login?.token == nil {
            advice = "check the URL; if the repository is private, give a token that can read it"
        }
        if remote.url.scheme == .ssh { advice = "check the URL, and add the deploy key to it" }
        return GitFault(.denied, line: "\(remote.url.host) does not show the repository; \(advice) (\(detail))")
    }

    private func says(_ signs: [String]) -> Bool {
        let text = errors.lowercased()
        return signs.contains { text.contains($0) }
    }
}

extension GitFault {
    static let tooManyBytes = GitFault(
        .tooLarge, "the commit has more than \(GitLimits.commitBytes >> 20) MiB of files; keep large ones elsewhere")
    static let tooManyEntries = GitFault(
        .tooLarge, "the commit has more than \(GitLimits.commitEntries) files and folders; use a smaller repository")

    /// Makes one printable line of a text that quotes something from outside.
    init(_ kind: Kind, line: String, cause: Cause? = nil) { self.init(kind, line.printable(limit: 300), cause: cause) }

    /// Restates the fault of a submodule or of an LFS server as that of the whole fetch.
    ///
    /// An outage may pass, so the commit is tried again. It is never `busy`, because a host that the commit has chosen must
    /// not hold up the source without end. Any other fault is the commit's, and says nothing about the source's own login.
    init(ofPart fault: GitFault, line: String) {
        let mayPass: Bool = fault.kind == .unreachable || fault.cause?.code == Cause.Code.throttled
        self.init(mayPass ? Kind.unreachable : Kind.incomplete, line: line, cause: fault.cause)
    }

    init(missing program: String, package name: String) {
        self.init(
            .busy, "\(program) is not installed on the node; apt install \(name)",
            cause: GitFault.Cause(.missingProgram, of: program))
    }

    init(lacking choice: GitChoice) {
        switch choice {
        case .defaultBranch: self.init(.noRef, "the repository has no default branch; push one, or give --branch")
        case .branch(let name): self.init(.noRef, line: "the repository has no branch \(name); correct --branch")
        case .tags(let pattern): self.init(.noRef, line: "no tag matches \(pattern); push one, or correct --tags")
        }
    }
}
