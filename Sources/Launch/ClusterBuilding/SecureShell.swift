import AtomicFiles
import ChildProcess
import ClusterPlanning
import Foundation

/// OpenSSH's programs, with a private folder for their files. They read no settings of the user, and use no agent.
package struct SecureShell: Sendable {
    private static let options = [
        "BatchMode=yes", "IdentitiesOnly=yes", "IdentityAgent=none", "StrictHostKeyChecking=yes", "UpdateHostKeys=no",
        "GlobalKnownHostsFile=/dev/null", "HostKeyAlias=founder", "ConnectTimeout=10", "ServerAliveInterval=15",
        "ServerAliveCountMax=8", "LogLevel=ERROR",
    ]

    let folder: String
    let environment: [String: String]

    package init(folder: String, environment: [String: String]) {
        self.folder = folder
        self.environment = environment
    }

    package func removeFiles() { try? FileManager.default.removeItem(atPath: folder) }

    /// Writes a file into the folder, and returns its path.
    @discardableResult func write(_ text: String, as name: String) throws(BuildProblem) -> String {
        try? FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        do { try AtomicFile.replace("\(folder)/\(name)", with: Array(text.utf8), isDurable: false) } catch {
            throw BuildProblem(.creator, detail: "\(error)")
        }
        return "\(folder)/\(name)"
    }

    func makePair() async throws(BuildProblem) -> ShellKeys.Pair {
        // ssh-keygen needs the folder, and would ask before it overwrites a file.
        let path = try write("", as: "pair")
        unlink(path)
        defer { for file in [path, path + ".pub"] { unlink(file) } }
        let arguments = ["-q", "-t", "ed25519", "-N", "", "-C", "megam", "-f", path]
        let ending = await ChildProcess("ssh-keygen", arguments, environment: environment).run().ending
        guard ending == .exited(0), let secret = try? String(contentsOfFile: path, encoding: .utf8),
            let line = Self.publicKey(in: (try? String(contentsOfFile: path + ".pub", encoding: .utf8)) ?? "")
        else { throw BuildProblem(.creator, detail: "ssh-keygen \(ending); install OpenSSH's client") }
        return ShellKeys.Pair(secret: secret, line: line)
    }

    /// Returns the type and the key of a line such as ssh-keygen writes, without its comment.
    static func publicKey(in text: String) -> String? {
        let words = text.split(whereSeparator: \.isWhitespace).prefix(2).map(String.init)
        guard words.count == 2, words[0] == "ssh-ed25519", Data(base64Encoded: words[1])?.count == 51 else {
            return nil
        }
        return words.joined(separator: " ")
    }

    /// Writes the key files, and returns the arguments of `ssh` that log in as root. A command may follow them.
    package func arguments(for entry: ClusterEntry) throws(BuildProblem) -> [String] {
        // The address comes from the cloud, and goes into a command line, a URL and a file of settings.
        let isPlain = entry.host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".:-".contains($0)) }
        guard isPlain, !entry.host.isEmpty else { throw BuildProblem(.neverStarted, machine: entry.machine) }
        let key = try write(entry.keys.client.secret, as: "key")
        let hosts = try write(entry.keys.trustedHosts.map { "founder \($0)\n" }.joined(), as: "known_hosts")
        let paths = ["IdentityFile": key, "UserKnownHostsFile": hosts].map { option, path in
            "\(option)=\"\(path.replacing("%", with: "%%"))\""
        }
        return ["-F", "/dev/null", "-l", "root"] + (Self.options + paths).flatMap { ["-o", $0] } + ["--", entry.host]
    }
}
