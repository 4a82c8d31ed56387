import CGuard
import Glibc
import RunModel

/// `gulp-guard --check`: runs one health command with a run's user, environment and directory.
///
/// It is a process of its own so that it can be the subreaper of the command's children, and so that they are killed
/// even if gulpd dies meanwhile. Its verdict goes to descriptor 3: `+`, or `-` and the failure in words.
enum CheckProcess {
    private static let caller: CInt = 3
    private static let mostOutputBytes = 4 << 10

    static func main(_ path: String, timeoutMilliseconds: Int64, command: String, arguments: [String]) {
        var failure: String?
        do {
            var specification = try RunDirectory(adopting: path).specification
            specification.command = command
            specification.arguments = arguments
            // With the run's own marker, the command would count as a part of the run.
            specification.runID = "check"
            failure = try run(specification, timeoutMilliseconds)
        } catch {
            failure = "could not be started: \((error as? StartFailure)?.message ?? "\(error)")"
        }
        let verdict = Array((failure.map { "-\($0)" } ?? "+").utf8)
        _ = write(caller, verdict, verdict.count)
    }

    private static func run(_ specification: RunSpecification, _ timeoutMilliseconds: Int64) throws -> String? {
        let signals = cguard_take_signals()
        guard signals >= 0, cguard_become_subreaper() == 0 else { throw GuardError(cannot: "become", "subreaper") }
        _ = cguard_close_on_exec_from(caller)
        let start = try ChildStart(specification)
        var pipes = try ChildPipes()
        let both = ChildPipes.Use.output.rawValue
        let pid = try start.fork(
            startPipe: pipes.writing[ChildPipes.Use.start.rawValue], output: pipes.writing[both],
            errors: pipes.writing[both])
        pipes.closeWriting()
        var output: [UInt8] = []
        let death = wait(for: pid, signals, pipes.reading[both], &output, .now + .milliseconds(timeoutMilliseconds))
        kill(-pid, SIGKILL)
        endDescendants()
        _ = read(pipes.reading[both], into: &output)
        if let failure = pipes.readStartFailure() { throw start.failure(failure) }
        let said = output.isEmpty ? "" : ": " + String(decoding: output, as: UTF8.self)
        guard let death else { return "did not end within \(timeoutMilliseconds) ms\(said)" }
        if death.signalled != 0 { return "ended by signal \(death.status)\(said)" }
        return death.status == 0 ? nil : "ended with exit code \(death.status)\(said)"
    }

    /// Collects the output until the command is dead. Returns nil at the deadline, or when the caller has gone.
    private static func wait(
        for pid: pid_t, _ signals: CInt, _ pipe: CInt, _ output: inout [UInt8], _ deadline: BootTime
    ) -> cguard_death? {
        var polled = [signals, pipe, caller].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var death = cguard_death()
        while true {
            while cguard_next_signal(signals) != 0 {}
            while cguard_find_dead(0, &death) > 0 {
                if death.pid == pid { return death }
                _ = cguard_reap(death.pid)
            }
            let left = (deadline - BootTime.now).clampedNanoseconds
            guard left > 0, polled[2].revents == 0 else { return nil }
            poll(&polled, 3, CInt(clamping: left / 1_000_000 + 1))
            if polled[1].revents != 0, !read(pipe, into: &output) { polled[1].fd = -1 }
        }
    }

    /// Reads once and drops the bytes beyond the limit. Returns false at the pipe's end.
    private static func read(_ pipe: CInt, into output: inout [UInt8]) -> Bool {
        var chunk = [UInt8](repeating: 0, count: 16 << 10)
        let count = Glibc.read(pipe, &chunk, chunk.count)
        output += chunk.prefix(min(max(0, count), mostOutputBytes - output.count))
        return count != 0
    }
}

extension RunDirectory {
    /// Starts a health command beside the run, under the guard program at `executable`.
    ///
    /// The returned socket yields `+`, or `-` and the failure, and ends when all of the command's processes are dead.
    /// Closing it earlier kills them. The caller closes the socket and reaps the process.
    public func startCheck(_ command: [String], timeoutMilliseconds: Int64, guard executable: String)
        throws(GuardError) -> (pid: pid_t, socket: CInt)
    {
        var ends: [CInt] = [-1, -1]
        guard socketpair(AF_UNIX, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw GuardError(cannot: "create", "a socket")
        }
        defer { close(ends[1]) }
        var pid: pid_t = 0
        let error = withCStrings([executable, "--check", path, String(timeoutMilliseconds)] + command) { arguments in
            withCStrings([]) { cguard_spawn(executable, arguments, $0, ends[1], "/dev/null", &pid) }
        }
        guard error == 0 else {
            close(ends[0])
            throw GuardError(cannot: "start the guard", executable, error)
        }
        return (pid, ends[0])
    }
}
