#if canImport(Glibc)
    import Glibc
#endif

/// Sets up a long-running program, however it was started.
public enum ServiceProcess {
    /// Ignores the signals that would kill a healthy process, and opens closed standard descriptors on /dev/null. Call it
    /// before anything else.
    public static func prepare() {
        // If a standard descriptor is closed, the next file that is opened gets its number, and the log is written into it.
        var descriptor: Int32
        repeat { descriptor = open("/dev/null", O_RDWR) } while (0...2).contains(descriptor)
        close(descriptor)

        let harmless = [
            // A client or a reader of the log is gone, or a file may not grow: the write itself says so.
            SIGPIPE, SIGXFSZ,
            // The terminal was closed, or does not let the background write.
            SIGHUP, SIGTTOU,
            // Other programs take them as a request to open their log again.
            SIGUSR1, SIGUSR2,
        ]
        for number in harmless { signal(number, SIG_IGN) }
        // Swift's crash handler treats SIGQUIT (Ctrl-\) as a crash, and may prompt on the terminal. So restore the default
        // action.
        signal(SIGQUIT, SIG_DFL)
    }

    /// Writes a text that the user asked for, such as the help, to standard output.
    /// - Returns: the exit code: 0, or 1 if the text could not be written.
    public static func show(_ text: String) -> Int32 {
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { write(STDOUT_FILENO, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EPIPE {
                // The reader has seen enough, as in `gulpd --help | head`.
                break
            } else if errno != EINTR {
                StandardLog.print("cannot write the output: \(String(cString: strerror(errno)))")
                return 1
            }
        }
        return 0
    }
}
