import ChildProcess
import Digests
import Foundation
import Synchronization

/// Keeps one SSH connection to each of a person's servers, for as long as this object lives.
///
/// Firewalls such as `ufw limit` and fail2ban count connections, and a hardware key wants a touch for each.
package final class SharedConnections: Sendable {
    private struct State {
        /// The private folder of the sockets.
        var folder: String?
        /// The writing end of the pipe at whose end close.sh ends the connections.
        var leash: Int32?
        /// The options of each connection, by the arguments that name its server.
        var options: [[String]: [String]] = [:]
    }

    /// A socket's path has at most 107 bytes, of which the folder's name, the socket's and a suffix of ssh take 51.
    private static let longestParentBytes = 56

    private let state = Mutex(State())

    package init() {}

    deinit { if let leash = state.withLock({ $0.leash }) { close(leash) } }

    /// Returns the options by which ssh shares the connection to one server.
    ///
    /// - Parameter arguments: those of ssh that name the server.
    func options(for arguments: [String], environment: [String: String]) async -> [String] {
        if let known = state.withLock({ $0.options[arguments] }) { return known }
        // A person whose server asks for a second factor has opened a shared connection of their own.
        let hasOwn = await ChildProcess("ssh", ["-O", "check"] + arguments, environment: environment).run().ending
        return state.withLock { state in
            var options: [String] = []
            if hasOwn != .exited(0), let folder = Self.folder(in: &state, environment) {
                // ssh's own token %C is the same for two servers with one private address behind different jump hosts.
                let name = Digest.sha256(Array(arguments.joined(separator: " ").utf8)).hexadecimal.prefix(16)
                options = ["ControlMaster=auto", "ControlPath=\(folder)/\(name)", "ControlPersist=1h"].flatMap {
                    ["-o", $0]
                }
            }
            state.options[arguments] = options
            return options
        }
    }

    /// Returns nil if there is no place for sockets. Each command then makes its own connection.
    private static func folder(in state: inout State, _ environment: [String: String]) -> String? {
        if let folder = state.folder { return folder }
        let parents = [environment["XDG_RUNTIME_DIR"], environment["TMPDIR"], "/tmp"].compactMap(\.self).filter {
            $0.hasPrefix("/") && $0.utf8.count <= longestParentBytes && ShellTarget.isWord($0, with: "/._-")
        }
        for parent in parents {
            var template = Array("\(parent)/megam-ssh-XXXXXX".utf8CString)
            guard mkdtemp(&template) != nil else { continue }
            let folder = String(decoding: template.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
            state.leash = startCloser(of: folder, environment)
            if state.leash == nil { rmdir(folder) } else { state.folder = folder }
            break
        }
        return state.folder
    }

    /// Starts close.sh, and returns the descriptor that keeps it waiting. So not even a killed megam leaves root logged in.
    private static func startCloser(of folder: String, _ environment: [String: String]) -> Int32? {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { return nil }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        var closer = ChildProcess(
            SecureShell.commandShell, ["-c", Script.closingConnections(in: folder).text], environment: environment)
        closer.streams = [0: ends[0]]
        closer.timeout = .seconds(7 * 86_400)
        Task.detached { [closer, reading = ends[0]] in
            _ = await closer.run()
            close(reading)
        }
        return ends[1]
    }
}
