import CGuard
import Glibc

/// The order for `gulp-guard --command`. It travels on the socket, because it holds secrets.
package struct CommandStart: Sendable {
    /// A run's specification with another command, and with a `runID` of its own.
    package var specification: RunSpecification
    /// The directory of that run.
    package var run: String
    /// A one-off command ends when the instance's directory goes. Any other ends with the run.
    package var isOneOff: Bool
    /// The content of a `resize` frame; nil for pipes instead of a terminal.
    package var terminal: [UInt8]?

    package init(_ specification: RunSpecification, beside run: String, isOneOff: Bool, terminal: CommandFrame?) {
        self.specification = specification
        self.run = run
        self.isOneOff = isOneOff
        self.terminal = terminal?.content
    }

    init(_ frame: CommandFrame) throws(GuardError) {
        let record = try RunRecord(frame.content, kind: "specification", origin: "the command's order")
        specification = try RunSpecification(record)
        run = try record.text("beside")
        isOneOff = record.first("one-off") != nil
        terminal = record.first("terminal")?.split(separator: " ").compactMap { UInt8($0) }
    }

    /// The first frame for the guard.
    package var frame: CommandFrame {
        var record = specification.record
        record.add("beside", run)
        if isOneOff { record.add("one-off", "") }
        if let terminal { record.add("terminal", terminal.map { "\($0)" }.joined(separator: " ")) }
        return CommandFrame(.start, record.encoded)
    }

    /// Starts a guard that waits for ``frame``. The caller closes the socket, which ends the command, and reaps the guard.
    package func spawn(guard executable: String) throws(GuardError) -> (pid: pid_t, socket: CInt) {
        try specification.validate()
        var ends: [CInt] = [-1, -1]
        guard socketpair(AF_UNIX, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw GuardError(cannot: "create", "a socket")
        }
        defer { close(ends[1]) }
        var pid: pid_t = 0
        let error = withCStrings([executable, "--command"]) { arguments in
            withCStrings([]) { cguard_spawn(executable, arguments, $0, ends[1], "/dev/null", &pid) }
        }
        guard error == 0 else {
            close(ends[0])
            throw GuardError(cannot: "start the guard", executable, error)
        }
        return (pid, ends[0])
    }
}

/// The session of a command that a container engine has started.
package struct CommandSession: Sendable {
    private let leader: ProcessIdentity

    package init?(leader pid: pid_t) {
        guard let identity = ProcessIdentity(of: pid) else { return nil }
        leader = identity
    }

    /// Signals the leader's process group.
    package func signal(_ number: CInt) {
        if leader.isAlive, kill(-leader.pid, number) != 0 { leader.signal(number) }
    }

    /// Kills the session's processes, and those with the marker. It gives up on any that do not die at once.
    package func sweep(runID: String) {
        let sweep = Sweep(runID: runID, child: leader)
        for _ in 0..<100 {
            if (try? sweep.isEmpty()) ?? true { return }
            usleep(10_000)
        }
    }
}
