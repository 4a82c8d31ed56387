/// Passes a script through the login shell of a person's own server.
///
/// sshd gives its command to that shell, which may be fish or tcsh and runs the user's start-up files first. So the command is
/// always the same, and means the same in all shells. It reads the scripts from standard input, byte by byte, and leaves the rest to them:
///
/// ```
///   login shell ─▶ reader ─▶ root.sh ─▶ [sudo] reader ─▶ session.sh ─▶ the script, with its input
/// ```
enum ShellSession {
    /// The exit status of root.sh if the user cannot become root.
    static let statusWithoutRoot: Int32 = 77
    /// The status in the answer of session.sh on a server without the cluster's mark.
    static let statusWithoutMark: Int32 = 78

    /// It has no single quote, backslash, exclamation mark or line break, on which the shells disagree.
    private static let reader =
        "export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; while read -r word bytes; do "
        + #"[ "$word" = megam-script ] || continue; eval "$(dd bs=1 count="$bytes" status=none)"; exit; done; exit 1"#

    static let command = "/bin/sh -c '\(reader)'"

    /// Returns the standard input for ``command``.
    static func input(running script: String, with input: [UInt8], mark: String?) -> [UInt8] {
        // A start-up file may read some lines, or start another shell that takes this input for its commands.
        let lead = String(repeating: "\n", count: 8) + "exec \(command)\n"
        let scripts = [Script.becomingRoot(for: reader), .session(running: script, mark: mark)]
        return Array((lead + scripts.map { "megam-script \($0.text.utf8.count)\n\($0.text)" }.joined()).utf8) + input
    }

    /// Quotes a word so that fish and tcsh read it as sh does. tcsh refuses a line break.
    static func quoted(_ word: String) -> String {
        "'" + word.unicodeScalars.map { "'\\!".unicodeScalars.contains($0) ? "'\\\($0)'" : String($0) }.joined() + "'"
    }
}
