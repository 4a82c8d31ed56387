/// Why a command has not run to its end on a person's own server.
package enum ShellFailure: String, Codable, Sendable, CaseIterable {
    case unknownHostKey = "unknown-host-key"
    case changedHostKey = "changed-host-key"
    case denied, unresolved, refused, silent
    /// The connection has ended before the script's start, for a reason that is none of the others.
    case closed
    /// The connection has ended while the script ran.
    case lost
    /// The login has worked, but has not run the command.
    case diverted
    case withoutRoot = "without-root"
    /// The server lacks the mark of the cluster.
    case unmarked

    /// OpenSSH has one exit status for all its failures, and does not translate its words. The first match counts.
    private static let words: [(ShellFailure, [String])] = [
        (.changedHostKey, ["IDENTIFICATION HAS CHANGED", "has changed and you have requested strict checking"]),
        (.unknownHostKey, ["host key is known for", "Host key verification failed"]),
        (.denied, ["Permission denied (", "Too many authentication failures"]),
        (.unresolved, ["Could not resolve hostname"]),
        (.refused, ["Connection refused"]),
        (.silent, ["timed out", "No route to host", "Network is unreachable"]),
    ]

    /// Finds the cause in the words of an ssh that has failed.
    package init(_ transcript: ShellTranscript) {
        let text = transcript.lines.joined(separator: "\n")
        let found = Self.words.first { _, phrases in phrases.contains { text.contains($0) } }
        self = transcript.hasBegun ? .lost : found?.0 ?? .closed
    }

    /// Whether another try may succeed without a person's help.
    package var isPassing: Bool { [.refused, .silent, .closed, .lost].contains(self) }

    /// - Parameter said: the last words of ssh, sudo or the login.
    func sentence(said: String) -> String {
        let quote = said.isEmpty ? "" : " (\(said.suffix(300)))"
        let failed = "SSH has failed\(quote); "
        return switch self {
        case .unknownHostKey: failed + "log in once by ssh to accept its host key"
        case .changedHostKey:
            "SSH has failed, because its host key has changed; if you have installed it anew, "
                + "drop the old key by ssh-keygen -R HOST, and log in once by ssh to accept the new one"
        case .denied: failed + "check the user's name, and put a key that the server knows into your agent"
        case .unresolved: failed + "check the host's name"
        case .refused:
            failed + "check the port and that sshd runs. A firewall that limits logins lets you in again after a while"
        case .silent: failed + "check that the server runs, and that firewalls let this computer reach its SSH"
        case .closed: failed + "see whether ssh alone gets in"
        case .lost: "SSH has lost its connection\(quote); check that the server still runs"
        case .diverted:
            "its login does not run megam's command\(quote); look for a forced command, an expired password, "
                + "or a start-up file that reads its input or starts another shell although no terminal is there"
        case .withoutRoot: "its user cannot become root\(quote); log in as root, or allow sudo without a password"
        case .unmarked:
            "it is no longer this cluster's. If it was installed anew, megam nodes add brings it back through another voter, "
                + "and megam clusters restore replaces a cluster that has none left"
        }
    }
}

extension BuildProblem {
    /// A failure of SSH on a person's own server. Only one that may pass is ``Kind/unreachable``.
    package init(_ failure: ShellFailure, machine: String, said: String) {
        self.init(failure.isPassing ? .unreachable : .creator, machine: machine, detail: failure.sentence(said: said))
        shellFailure = failure
    }

    /// The sentence for a person's own server, where the advice about images and cloud-init would mislead.
    package var onServer: String {
        switch kind {
        case .unreachable: detail
        case .command: "it has failed to \(detail)"
        default: description
        }
    }
}
