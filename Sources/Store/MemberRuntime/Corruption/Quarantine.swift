import Replica

/// The consequences of the alarm that a comparison raises.
extension ApplyMachine {
    /// Whether this member must stop. A member that a person has made the only voter goes on: it has the last copy.
    var isQuarantined: Bool {
        store.alarms.contains(.quarantine(of: id.rawValue)) && members.contains { $0.id != id && !$0.isLearner }
    }

    /// The quarantine alarms of members that have been removed, and this member's own if it is not quarantined. The leader
    /// clears them.
    var spentQuarantines: [Alarm] {
        store.alarms.filter { alarm in
            guard alarm.isQuarantine else { return false }
            return alarm.member == id.rawValue ? !isQuarantined : !members.contains { $0.id.rawValue == alarm.member }
        }
    }
}
