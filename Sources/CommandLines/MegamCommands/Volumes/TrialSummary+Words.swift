import CloudModel
import LaunchModel

extension TrialSummary {
    /// `restored and checked 2 days ago, in 3 minutes`
    func words(at now: Timestamp) -> String {
        let age = Words.span(milliseconds: now.milliseconds - endedAt.milliseconds)
        return outcome == .checked ? "\(headline) \(age) ago, in \(timeTaken)" : "\(headline) \(age) ago\(reason)"
    }

    /// The same for a result that has just come, with the backup and its size.
    var wordsAtEnd: String {
        var facts: [String] = []
        if let backupTime { facts.append("the backup of \(Words.time(backupTime))") }
        if let restored {
            facts.append(Words.count(Int(clamping: restored.files), "file"))
            facts.append(Words.bytes(restored.bytes))
        }
        let about: String = facts.isEmpty ? "" : " (\(facts.joined(separator: ", ")))"
        return outcome == .checked ? "\(headline) in \(timeTaken)\(about)" : "\(headline)\(about)\(reason)"
    }

    private var headline: String {
        switch outcome {
        case .checked: "restored and checked"
        case .restored: "restored, not checked"
        case .failed: "failed"
        case .noRoom: "no room"
        case .skipped: "skipped"
        case .cancelled: "cancelled"
        case .other: "ended"
        }
    }

    private var timeTaken: String { Words.span(milliseconds: endedAt.milliseconds - startedAt.milliseconds) }

    private var reason: String {
        guard let problem else { return "" }
        return ": \(problem.text)"
    }
}

extension DrillCommand {
    /// `python3 manage.py check_orders (in web)`
    var summary: String {
        let line: String = Words.shortened(words.joined(separator: " "), to: 100)
        guard let component else { return line }
        return "\(line) (in \(component))"
    }
}

extension OffsiteStatus {
    /// `weekly, up to 10GiB`; nil if no drill runs unasked.
    var drillWords: String? {
        guard let drillSeconds else { return nil }
        return Words.drills(everySeconds: drillSeconds, upToBytes: drillBytes ?? TrialLimits.drillBytes)
    }
}

extension Words {
    /// `40 seconds`, `3 minutes`, `2 days`. A negative time, by another host's clock, counts as none.
    static func span(milliseconds: Int64) -> String {
        let seconds = Int(max(0, milliseconds / 1_000))
        if seconds < 120 { return count(seconds, "second") }
        if seconds < 7_200 { return count(seconds / 60, "minute") }
        if seconds < 172_800 { return count(seconds / 3_600, "hour") }
        return count(seconds / 86_400, "day")
    }

    static func drills(everySeconds seconds: Int, upToBytes limit: Int64) -> String {
        let interval: String = span(milliseconds: Int64(min(max(0, seconds), 1 << 30)) * 1_000)
        let often: String = seconds == 7 * 86_400 ? "weekly" : "every \(interval)"
        return "\(often), up to \(bytes(limit))"
    }
}
