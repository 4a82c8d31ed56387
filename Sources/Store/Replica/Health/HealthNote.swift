/// The flags that travel with a heartbeat or its answer.
///
/// They use `rejectHint`, and an answer has the applied index in `index`. Raft reads neither field in these two kinds of
/// messages, and earlier releases send zeros there. So members of different releases still understand each other.
struct HealthNote: OptionSet, Sendable {
    let rawValue: UInt64

    /// A heartbeat has the leader's observation of this tick, or an answer has the applied index.
    static let present = HealthNote(rawValue: 1)
    static let lagging = HealthNote(rawValue: 2)
    static let unresponsive = HealthNote(rawValue: 4)
    /// The leader is giving up the lead because it is sick.
    static let resigning = HealthNote(rawValue: 8)

    /// The leader's observation of the recipient; nil if that was not late.
    var symptom: Sickness? { contains(.unresponsive) ? .unresponsive : contains(.lagging) ? .lagging : nil }
}

extension HealthNote {
    init(observing symptom: Sickness?) {
        self =
            switch symptom {
            case nil: .present
            case .lagging: [.present, .lagging]
            case .unresponsive: [.present, .unresponsive]
            }
    }
}

extension Message {
    /// Meaningful only in a heartbeat and in its answer.
    var healthNote: HealthNote {
        get { HealthNote(rawValue: rejectHint.rawValue) }
        set { rejectHint = LogIndex(newValue.rawValue) }
    }
}
