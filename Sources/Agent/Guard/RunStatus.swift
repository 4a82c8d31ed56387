import RunModel

/// Where a run is in its life.
public enum RunStatus: Hashable, Sendable {
    /// It was not launched, or its child does not run yet.
    case preparing
    /// The child runs. `startedAt` is in Unix milliseconds; `stopping` says that a stop was requested.
    case running(pid: Int32, startedAt: Int64, stopping: Bool)
    /// It is over. If the ending is `lost` and neither a watch nor `killNow` has settled it yet, processes of the run
    /// may still live: see `RunDirectory.sweep`.
    case ended(RunOutcome)
}

extension RunOutcome {
    var record: RunRecord {
        var record = RunRecord(kind: "exit")
        switch ending {
        case .exited(let code): record.add("exited", String(code))
        case .signalled(let signal): record.add("signalled", String(signal))
        case .notStarted(let error, let message):
            record.add("not-started", String(error))
            record.add("message", message)
        case .lost: record.add("lost", "")
        }
        record.add("cause", cause.rawValue)
        record.add("ended-at", String(endedAt))
        if let detail { record.add("detail", detail) }
        return record
    }

    init(_ record: RunRecord) throws(GuardError) {
        let ending: Ending
        if record.first("exited") != nil {
            ending = .exited(code: try record.number("exited"))
        } else if record.first("signalled") != nil {
            ending = .signalled(try record.number("signalled"))
        } else if record.first("not-started") != nil {
            ending = .notStarted(errno: try record.number("not-started"), message: try record.text("message"))
        } else if record.first("lost") != nil {
            ending = .lost
        } else {
            throw record.damaged("the ending")
        }
        guard let cause = Cause(rawValue: try record.text("cause")) else { throw record.damaged("cause") }
        self.init(ending: ending, cause: cause, endedAt: try record.number("ended-at"))
        detail = record.first("detail")
    }
}
