internal import CSpawn
import Foundation
import Synchronization

/// # ChildProcess: runs a program to its end, with a deadline and bounded output
///
/// No shell reads the arguments. The program gets only the given variables, three descriptors, and a process group of
/// its own. That group is killed at the deadline, at too much output, and when the task is cancelled.
package struct ChildProcess: Sendable {
    package enum Ending: Hashable, Sendable {
        case exited(Int32)
        case signalled(Int32)
        /// The program has not run. The number is an `errno`.
        case notStarted(Int32)
        case timedOut, tooMuchOutput, cancelled
    }

    package struct Outcome: Sendable {
        package var ending: Ending
        package var output: [UInt8]
        /// The last bytes of standard error.
        package var errors: [UInt8]

        package init(ending: Ending, output: [UInt8] = [], errors: [UInt8] = []) {
            self.ending = ending
            self.output = output
            self.errors = errors
        }
    }

    private static let keptErrorBytes = 16 << 10

    /// A path, or a name that is sought in the `PATH` of ``environment``.
    package var program: String
    package var arguments: [String]
    package var environment: [String: String]
    package var input: [UInt8] = []
    package var timeout = Duration.seconds(120)
    package var maximumOutputBytes = 16 << 20
    /// Whether the program writes to this process's standard error, as for messages about its progress.
    package var sharesStandardError = false
    /// Descriptors that the program gets in place of the pipes, by the stream's number. The caller closes them.
    package var streams: [Int: Int32] = [:]
    /// Gets the bytes of standard error as they arrive.
    package var onErrors: (@Sendable ([UInt8]) -> Void)?

    package init(_ program: String, _ arguments: [String] = [], environment: [String: String]) {
        self.program = program
        self.arguments = arguments
        self.environment = environment
    }

    /// Runs the program. A thread of its own waits for it, so no thread of Swift's pool is blocked.
    package func run() async -> Outcome {
        let isCancelled = Atomic(false)
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                Thread.detachNewThread {
                    continuation.resume(returning: runBlocking { isCancelled.load(ordering: .relaxed) })
                }
            }
        } onCancel: {
            isCancelled.store(true, ordering: .relaxed)
        }
    }

    private var path: String? {
        if program.contains("/") { return program }
        let folders = (environment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin").split(separator: ":")
        return folders.map { "\($0)/\(program)" }.first { $0.hasPrefix("/") && access($0, X_OK) == 0 }
    }

    private func runBlocking(isCancelled: () -> Bool) -> Outcome {
        guard let path else { return Outcome(ending: .notStarted(ENOENT)) }
        // The program may exit without reading its input, and the write to it then raises SIGPIPE. Block that signal on this
        // thread; it is discarded when the thread exits.
        var signals = sigset_t()
        sigaddset(&signals, SIGPIPE)
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        // The program inherits the priority of this thread, and must not get the raised one of gulpd's unit.
        _ = nice(max(0, -nice(0)))

        var ours: [pollfd] = []
        var theirs: [Int32] = []
        defer { for end in ours where end.fd >= 0 { close(end.fd) } }
        var error: Int32 = 0
        for stream in 0..<(sharesStandardError ? 2 : 3) {
            var ends: [Int32] = [-1, -1]
            if gulp_pipe2(&ends, O_CLOEXEC) < 0 { error = errno }
            if stream == 0 { ends.reverse() }
            _ = fcntl(ends[0], F_SETFL, O_NONBLOCK)
            ours.append(pollfd(fd: ends[0], events: Int16(stream == 0 ? POLLOUT : POLLIN), revents: 0))
            theirs.append(ends[1])
        }
        var pid: pid_t = 0
        if error == 0 { error = spawn(path, streams: theirs, pid: &pid) }
        for end in theirs where end >= 0 { close(end) }
        return error == 0 ? attend(pid, &ours, isCancelled) : Outcome(ending: .notStarted(error))
    }

    private func spawn(_ path: String, streams: [Int32], pid: inout pid_t) -> Int32 {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for (number, end) in streams.enumerated() {
            posix_spawn_file_actions_adddup2(&actions, self.streams[number] ?? end, Int32(number))
        }
        gulp_spawn_close_from(&actions, 3)

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        posix_spawnattr_setsigmask(&attributes, &signals)
        sigfillset(&signals)
        posix_spawnattr_setsigdefault(&attributes, &signals)
        let flags = POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK
        posix_spawnattr_setflags(&attributes, Int16(flags))

        let words: [UnsafeMutablePointer<CChar>?] = ([path] + arguments).map { strdup($0) }
        let variables: [UnsafeMutablePointer<CChar>?] = environment.map { strdup("\($0.key)=\($0.value)") }
        defer { for text in words + variables { free(text) } }
        return posix_spawn(&pid, path, &actions, &attributes, words + [nil], variables + [nil])
    }

    /// Feeds and drains the pipes until the program has ended. Its own children may keep them open for longer.
    private func attend(_ pid: pid_t, _ pipes: inout [pollfd], _ isCancelled: () -> Bool) -> Outcome {
        let deadline = SuspendingClock.now + timeout
        var outcome = Outcome(ending: .timedOut)
        var unsent = input[...]
        var buffer = [UInt8](repeating: 0, count: 1 << 20)
        var status: Int32 = 0
        var hasEnded = false
        while !hasEnded {
            poll(&pipes, nfds_t(pipes.count), pipes[1].fd < 0 && (streams.isEmpty || pipes.last?.fd == -1) ? 5 : 100)
            // Check for the exit before reading, so that one more read follows it. That read gets all remaining output,
            // because the buffer is as large as a pipe can be.
            hasEnded = waitpid(pid, &status, WNOHANG) != 0
            for stream in pipes.indices where pipes[stream].fd >= 0 {
                let end = pipes[stream].fd
                let count =
                    stream == 0
                    ? unsent.withUnsafeBytes { write(end, $0.baseAddress, $0.count) }
                    : buffer.withUnsafeMutableBytes { read(end, $0.baseAddress, $0.count) }
                if count < 0, errno == EAGAIN || errno == EINTR { continue }
                if count <= 0 {
                    close(end)
                    pipes[stream].fd = -1
                } else if stream == 0 {
                    unsent = unsent.dropFirst(count)
                } else if stream == 1 {
                    outcome.output += buffer[..<count]
                } else {
                    onErrors?(Array(buffer[..<count]))
                    outcome.errors = (outcome.errors + buffer[..<count]).suffix(Self.keptErrorBytes)
                }
            }
            if outcome.output.count > maximumOutputBytes {
                outcome.ending = .tooMuchOutput
                break
            }
            if hasEnded {
                outcome.ending = status & 0x7f == 0 ? .exited(status >> 8 & 0xff) : .signalled(status & 0x7f)
            } else if isCancelled() {
                outcome.ending = .cancelled
                break
            } else if SuspendingClock.now >= deadline {
                break
            }
        }
        if !hasEnded {
            kill(-pid, SIGKILL)
            kill(pid, SIGKILL)
            while waitpid(pid, &status, 0) < 0, errno == EINTR {}
        }
        return outcome
    }
}

extension ChildProcess.Ending: CustomStringConvertible {
    /// Completes a sentence that begins with the program's name.
    package var description: String {
        switch self {
        case .exited(let status): "exited with \(status)"
        case .signalled(let signal): "was ended by signal \(signal)"
        case .notStarted(let error): "cannot be started: \(String(cString: strerror(error)))"
        case .timedOut: "did not end in time"
        case .tooMuchOutput: "wrote too much output"
        case .cancelled: "was cancelled"
        }
    }
}
