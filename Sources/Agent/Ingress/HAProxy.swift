import ChildProcess
import Dispatch
import Foundation
import Glibc
import IngressCore
import LocalNode
import Waiting

/// Starts, reloads and commands the HAProxy of an ingress node's directory, through the socket of its master.
struct HAProxy: Sendable {
    let directory: String
    let program: String
    /// The blocking work of ingress runs here.
    let queue = DispatchQueue(label: "door")

    /// The package's unit serves the directory that this link leads to.
    private static let unitLink = "/var/lib/gulpd-door"
    private static let unit = "gulp-door.service"
    private static let socketName = "master.sock"
    private static let patience: Duration = .seconds(30)

    /// Whether the package's systemd unit serves this directory. If so, systemd starts HAProxy at boot, and restarts it even
    /// while gulpd is down.
    private var hasUnit: Bool {
        var (linked, own) = (stat(), stat())
        return geteuid() == 0 && access("/run/systemd/system", F_OK) == 0 && stat(Self.unitLink, &linked) == 0
            && stat(directory, &own) == 0 && (linked.st_dev, linked.st_ino) == (own.st_dev, own.st_ino)
    }

    /// Returns nil if HAProxy does not run.
    func processes() async throws -> Processes? {
        guard let answer = try await ask("show proc") else { return nil }
        guard let processes = Processes(answer: answer) else { throw AgentError("HAProxy lists no worker") }
        return processes
    }

    /// Returns a worker's answer.
    func send(_ command: String, to worker: Int32) async throws -> String {
        guard let answer = try await ask("@!\(worker) \(command)"), !answer.hasPrefix("Can't find the target") else {
            throw AgentError("HAProxy's worker has ended")
        }
        return answer
    }

    func start() async throws -> Processes {
        // With a unit this check gives the reason for a failure, which would otherwise be only in the journal.
        try await runHAProxy(hasUnit ? ["-c"] : ["-W", "-D", "-p", "haproxy.pid", "-S", Self.masterOption])
        if hasUnit { try await run("systemctl", ["enable", "--now", Self.unit]) }
        return try await awaitProcesses { _ in true }
    }

    /// Replaces the worker by one that has read the files. The old one goes on with its connections.
    func reload(_ before: Processes) async throws -> Processes {
        _ = try await ask("reload")
        let after = try await awaitProcesses { $0.reloads != before.reloads || $0.master != before.master }
        guard after.worker == before.worker else { return after }
        try await runHAProxy(["-c"])
        throw AgentError("HAProxy has refused to reload; another program may have one of its ports")
    }

    func stop() async throws {
        if hasUnit { try await run("systemctl", ["disable", "--now", Self.unit]) }
        if let master = try await processes()?.master { kill(master, SIGTERM) }
    }

    private static var masterOption: String { "unix@\(socketName),mode,600" }

    private func awaitProcesses(until isReady: (Processes) -> Bool) async throws -> Processes {
        let deadline = ContinuousClock.now + Self.patience
        return try await pollForValue(every: .milliseconds(10)) {
            guard ContinuousClock.now < deadline else { throw AgentError("HAProxy does not answer") }
            if let found = try? await processes(), isReady(found) { return found }
            return nil
        }
    }

    private func runHAProxy(_ options: [String]) async throws {
        try await run(program, options + ["-C", directory, "-f", "\(Layout.folder)/\(Layout.configurationName)"])
    }

    private func run(_ program: String, _ arguments: [String]) async throws {
        let path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        let outcome = await ChildProcess(program, arguments, environment: ["PATH": path]).run()
        guard outcome.ending != .exited(0) else { return }
        if outcome.ending == .notStarted(ENOENT) {
            throw AgentError("there is no program \(program); install Debian's package haproxy")
        }
        let lines = String(decoding: outcome.errors, as: UTF8.self).split(separator: "\n")
        let reason = lines.first { !$0.hasPrefix("[NOTICE]") && !$0.hasPrefix("[WARNING]") && !$0.hasPrefix("Created") }
        // Strip the prefix with HAProxy's pid. It differs at each attempt, so every retry would write a new status to the
        // store.
        let words = reason?.components(separatedBy: ") : ").last
        throw AgentError("\(program) \(outcome.ending)" + (words.map { ": \($0)" } ?? ""))
    }

    /// Returns the master's answer; nil if nobody listens.
    private func ask(_ line: String) async throws -> String? {
        try await queue.result { [directory] in
            guard let socket = try Self.connect(in: directory) else { return nil }
            defer { close(socket) }
            let bytes = Array("\(line)\n".utf8)
            guard Glibc.send(socket, bytes, bytes.count, CInt(MSG_NOSIGNAL)) == bytes.count else {
                throw AgentError(cannot: "write to", "HAProxy's socket")
            }
            shutdown(socket, CInt(SHUT_WR))
            guard let answer = readAll(socket, limitBytes: 256 << 20) else {
                // HAProxy may close the connection abruptly during a reload, so a failed read is no error then.
                if line == "reload" { return "" }
                throw AgentError(cannot: "read from", "HAProxy's socket")
            }
            return String(decoding: answer, as: UTF8.self)
        }
    }

    /// Connects through a descriptor of the directory, because the path of a socket has at most 107 bytes.
    private static func connect(in directory: String) throws -> CInt? {
        let folder = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { return nil }
        defer { close(folder) }
        let socket = socket(AF_UNIX, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { throw AgentError(cannot: "make", "a socket") }
        var timeout = timeval(tv_sec: 10, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(socket, SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size))
        }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) {
            $0.copyBytes(from: "/proc/self/fd/\(folder)/\(socketName)".utf8)
        }
        let result = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                Glibc.connect(socket, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        if result == 0 { return socket }
        let error = errno
        close(socket)
        if error == ENOENT || error == ECONNREFUSED { return nil }
        throw AgentError(cannot: "connect to", "HAProxy's socket", error)
    }
}
