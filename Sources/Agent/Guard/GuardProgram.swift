import CGuard
import Glibc

/// The program gulp-guard.
public enum GuardProgram {
    /// Guards the run whose directory is the one argument, until it is over. The exit status: 0 when the outcome is
    /// recorded, 1 when that failed (the reason is on the standard error), 2 for a wrong call.
    ///
    /// With `--check RUN-DIRECTORY MILLISECONDS COMMAND…` it runs a health command instead (`CheckProcess`), and with
    /// `--command` a person's command (`CommandProcess`). With `--enclose DIRECTORY… -- COMMAND…` it hides the directories
    /// and other users' processes, and becomes the command. A word `--passwd=FILE` among the directories replaces
    /// /etc/passwd. With `--pause MILLISECONDS ROOT…` it holds processes still (`PauseProcess`).
    public static func main(_ arguments: [String]) -> Int32 {
        if arguments.count > 4, arguments[1] == "--check", let timeout = Int64(arguments[3]) {
            CheckProcess.main(
                arguments[2], timeoutMilliseconds: timeout, command: arguments[4], arguments: Array(arguments[5...]))
            return 0
        }
        if arguments.count > 2, arguments[1] == "--pause", let limit = Int32(arguments[2]) {
            return PauseProcess.main(milliseconds: Int64(limit), roots: Array(arguments[3...]))
        }
        if arguments.dropFirst() == ["--command"] {
            CommandProcess.main()
            return 0
        }
        if arguments.count > 1, arguments[1] == "--enclose", let end = arguments.dropLast().firstIndex(of: "--") {
            return enclose(Array(arguments[(end + 1)...]), as: Array(arguments[..<end].dropFirst(2)))
        }
        guard arguments.count == 2, arguments[1] != "--help" else {
            complain("usage: gulp-guard RUN-DIRECTORY (gulpd prepares the directory and starts this program)")
            return 2
        }
        do throws(GuardError) {
            try hold(arguments[1])
            return 0
        } catch {
            complain("gulp-guard: \(error)")
            return 1
        }
    }

    /// Returns only if it fails. A working directory below a hidden one stays, and no link in it can be followed.
    private static func enclose(_ words: [String], as options: [String]) -> Int32 {
        let flag = "--passwd="
        let hidden: [String] = options.filter { !$0.hasPrefix(flag) }
        let passwd: String? = options.first { $0.hasPrefix(flag) }.map { String($0.dropFirst(flag.count)) }
        guard let name = getcwd(nil, 0) else { return 1 }
        defer { free(name) }
        let directory = String(cString: name)
        // From the directory as it was opened, `..` would still lead to the hidden ones.
        guard MountNamespace(hidden: hidden, shown: [directory], passwd: passwd).withCForm({ cguard_enclose($0) }) == 0,
            directory == "/" || cguard_stop_links(directory) == 0, chdir(directory) == 0
        else {
            complain("gulp-guard: the node's files cannot be hidden: \(systemMessage(errno))")
            return 1
        }
        _ = withCStrings(words) { execvp(words[0], $0) }
        complain("gulp-guard: \(words[0]) cannot be executed: \(systemMessage(errno))")
        return 1
    }

    private static func hold(_ path: String) throws(GuardError) {
        // Set up the signals first, because gulpd may send one as soon as it has read the file `guard`.
        let signals = try Descriptor(cguard_take_signals(), cannot: "take", "signals")
        _ = cguard_close_on_exec_from(3)
        let run = try RunDirectory(adopting: path)
        let lock = try inheritedLock(of: run)
        guard try run.outcome() == nil else { throw GuardError("\(run.path) is over; prepare another run") }
        guard let identity = ProcessIdentity(of: getpid()) else { throw GuardError("/proc is not mounted; mount it") }
        try run.write(guard: identity)
        guard cguard_become_subreaper() == 0 else { throw GuardError(cannot: "become", "subreaper") }
        guard chdir("/") == 0 else { throw GuardError(cannot: "change to", "/") }
        var process = try GuardProcess(run, lock: lock, signals: signals)
        try process.main()
    }

    /// Returns the run's lock, which gulpd passes as descriptor 3. A guard that was started by hand acquires it now.
    private static func inheritedLock(of run: RunDirectory) throws(GuardError) -> RunLock {
        let handed: CInt = 3
        var mine = stat()
        var its = stat()
        if fstat(handed, &mine) == 0, stat(run.file("lock"), &its) == 0, mine.st_ino == its.st_ino,
            mine.st_dev == its.st_dev, cguard_lock(handed) == 0
        {
            return RunLock(try Descriptor(handed, cannot: "take", run.file("lock")))
        }
        guard let lock = try run.acquireLock() else {
            throw GuardError("another guard runs \(run.specification.runID)")
        }
        return lock
    }
}

/// Writes a line to the standard error.
func complain(_ message: String) {
    let line = Array("\(message)\n".utf8)
    _ = write(2, line, line.count)
}
