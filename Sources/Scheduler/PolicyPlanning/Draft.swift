import LaunchModel

/// The kinds of reasons for not acting. ``Steering/told`` stores their names.
enum Blocker: String {
    case maximum, update, feedback, brake
    case upCooldown = "up-cooldown"
    case downCooldown = "down-cooldown"
    case givenUp = "given-up"
}

/// A policy's view of its components after a round.
enum Verdict {
    case content
    /// The policy has just acted, or needs more feedback. A stored blocker is kept, so that a new leader does not report it
    /// again.
    case undecided
    case blocked(Blocker, String)
}

/// The next steering, while the policies add to it.
struct Draft {
    var steering: Steering
    let now: Timestamp
    private let lastCopied: Int

    init(_ situation: Situation, now: Timestamp) {
        steering = situation.steering
        self.now = now
        lastCopied = situation.lastCopied
    }

    var hasRoom: Bool { steering.decisions.count { $0.sequence > lastCopied } < PolicyController.mostUncopied }

    /// Records a decision. The cause's `detail` is its text.
    mutating func decide(_ cause: Cause) {
        let last = min(max(steering.decisions.last?.sequence ?? 0, lastCopied), .max - 1)
        var decision = Steering.Decision(
            sequence: last + 1, time: now, policy: cause.policy ?? "", text: cause.detail ?? "",
            instance: cause.instance)
        decision.cause = cause
        steering.decisions.append(decision)
    }

    /// Records why a policy does not act. The text keeps its first figures, so a lasting blocker costs one write.
    ///
    /// - Parameter isTold: another decision has said it already.
    mutating func block(_ policy: String, _ kind: Blocker, _ text: String, isTold: Bool = false) {
        let told = steering.told?[policy] ?? []
        guard told.last != kind.rawValue || isTold else { return }
        if !isTold, !told.contains(kind.rawValue) {
            decide(Cause.policyWaits(policy: policy, name: kind.rawValue, detail: text))
        }
        steering.hindrances[policy] = text
        steering.told[creating: policy] = told.filter { $0 != kind.rawValue } + [kind.rawValue]
    }

    mutating func clearBlocker(of policy: String) {
        steering.hindrances[policy] = nil
        steering.told?[policy] = nil
    }
}

extension Optional {
    /// Accesses an optional dictionary of a record, and creates the dictionary on a write.
    subscript<Value>(creating key: String) -> Value? where Wrapped == [String: Value] {
        get { self?[key] }
        set {
            if self == nil { self = [:] }
            self?[key] = newValue
        }
    }
}
