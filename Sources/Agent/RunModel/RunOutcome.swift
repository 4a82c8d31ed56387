/// How a run's child ended.
public enum Ending: Hashable, Sendable {
    /// It ended by itself with this code.
    case exited(code: Int32)
    /// A signal ended it.
    case signalled(Int32)
    /// It never ran: no such command, user or directory, or (with errno 0) it was stopped or its deadline passed
    /// before. The message says what to do.
    case notStarted(errno: Int32, message: String)
    /// The guard died, and the child with it: nobody saw the end.
    case lost
}

/// Why a run ended.
public enum Cause: String, Hashable, Sendable {
    /// Nobody ended it.
    case byItself
    /// The agent stopped or killed the run, or its guard got SIGTERM.
    case stopRequested
    /// Its deadline was not extended in time.
    case deadlinePassed
}

/// The end of a run.
public struct RunOutcome: Hashable, Sendable {
    /// How the child ended.
    public var ending: Ending
    /// Why the run ended.
    public var cause: Cause
    /// Unix milliseconds on the wall clock; for a lost run, when that was found out.
    public var endedAt: Int64
    /// The words of a runtime or of the guard for the ending, such as "ran out of memory".
    public var detail: String?

    /// Creates an outcome.
    public init(ending: Ending, cause: Cause, endedAt: Int64) {
        self.ending = ending
        self.cause = cause
        self.endedAt = endedAt
    }
}
