import Glibc

/// The signals by which a component can be asked to end, by name. The store holds the name.
public enum StopSignal {
    /// The signals that programs use as a request to end, with this machine's numbers.
    private static let numbers: [String: Int32] = [
        "SIGTERM": SIGTERM, "SIGINT": SIGINT, "SIGQUIT": SIGQUIT, "SIGHUP": SIGHUP, "SIGKILL": SIGKILL,
        "SIGABRT": SIGABRT, "SIGALRM": SIGALRM, "SIGUSR1": SIGUSR1, "SIGUSR2": SIGUSR2, "SIGWINCH": SIGWINCH,
        "SIGPWR": SIGPWR,
    ]

    /// The number of a signal; nil if the name is not known. `SIGRTMIN+3` is a name too.
    public static func number(of name: String) -> Int32? {
        if let number = numbers[name] { return number }
        let prefix = "SIGRTMIN+"
        // 34 is the first that the C library leaves to programs.
        guard name.hasPrefix(prefix), let offset = Int32(name.dropFirst(prefix.count)), (0...30).contains(offset) else {
            return nil
        }
        return 34 + offset
    }

    /// Returns the name to store: `sigint`, `INT` and `SIGINT` are the same signal. It is nil for SIGTERM, the default.
    public static func stored(_ text: String) -> String? {
        let upper = text.uppercased()
        let name = upper.hasPrefix("SIG") ? upper : "SIG" + upper
        return name == "SIGTERM" ? nil : name
    }

    /// The list of names for error messages.
    static let known = (numbers.keys.sorted() + ["SIGRTMIN+N"]).joined(separator: ", ")
}
