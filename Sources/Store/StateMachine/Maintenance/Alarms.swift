/// Something is wrong with a member, and the whole cluster has to heed it until an operator clears it.
public struct Alarm: Sendable, Hashable {
    /// etcd's numbers.
    public enum Kind: UInt8, Sendable, CaseIterable {
        /// The member's state has outgrown its quota: nothing that grows is accepted.
        case noSpace = 1
        /// The member's state is not that of the others: nothing is changed.
        case corrupt = 2
    }
    public var kind: Kind
    public var member: UInt64
    /// True for the corruption alarm that a comparison of hashes has raised. A quorum is known to be sound then, so
    /// the alarm stops only its member. Clients see it as any other corruption alarm.
    public private(set) var isQuarantine = false

    public init(_ kind: Kind, member: UInt64) {
        self.kind = kind
        self.member = member
    }

    /// The alarm for a member whose data differs from a quorum's. Members below protocol version 3 cannot read it.
    public static func quarantine(of member: UInt64) -> Alarm {
        var alarm = Alarm(.corrupt, member: member)
        alarm.isQuarantine = true
        return alarm
    }

    private static let quarantineCode: UInt8 = 3

    /// The byte that stands for the kind in the log and in the state.
    var code: UInt8 { isQuarantine ? Self.quarantineCode : kind.rawValue }

    init?(code: UInt8, member: UInt64) {
        if code == Self.quarantineCode {
            self = .quarantine(of: member)
        } else if let kind = Kind(rawValue: code) {
            self.init(kind, member: member)
        } else {
            return nil
        }
    }
}

/// Raises an alarm or clears it; doing so twice changes nothing.
public struct AlarmCommand: Sendable, Equatable {
    public enum Action: UInt8, Sendable {
        case activate = 1
        case deactivate = 2
    }
    public var action: Action
    public var alarm: Alarm
    public init(_ action: Action, _ alarm: Alarm) {
        self.action = action
        self.alarm = alarm
    }
}

/// The active alarms, and what they forbid.
struct AlarmTable: Sendable {
    /// By kind, then by member.
    private(set) var active: [Alarm] = []

    func contains(_ kind: Alarm.Kind) -> Bool { active.contains { $0.kind == kind && !$0.isQuarantine } }

    mutating func activate(_ alarm: Alarm) {
        func precedes(_ a: Alarm, _ b: Alarm) -> Bool { (a.code, a.member) < (b.code, b.member) }
        guard !active.contains(alarm) else { return }
        active.insert(alarm, at: active.firstIndex { precedes(alarm, $0) } ?? active.endIndex)
    }

    /// - Returns: whether it was active.
    mutating func deactivate(_ alarm: Alarm) -> Bool {
        guard let position = active.firstIndex(of: alarm) else { return false }
        active.remove(at: position)
        return true
    }

    /// Returns the error with which an active alarm refuses a command, as in etcd 3.5. `noSpace` refuses puts, lease grants,
    /// and transactions with a put in either branch. `corrupt` refuses all commands except alarms and lease checkpoints,
    /// even the revocation of a lease. A quarantine refuses nothing.
    func refusal(of command: StoreCommand) -> StoreError? {
        if active.isEmpty { return nil }
        switch command {
        case .alarm, .leaseCheckpoint: return nil
        default: if contains(.corrupt) { return .corrupt }
        }
        guard contains(.noSpace) else { return nil }
        switch command {
        case .put, .leaseGrant: return .noSpace
        case .transaction(let transaction): return transaction.puts ? .noSpace : nil
        case .deleteRange, .compact, .leaseRevoke, .leaseCheckpoint, .alarm: return nil
        }
    }
}

extension TransactionCommand {
    /// Whether either branch puts a key, at any depth.
    public var puts: Bool {
        !allOperations { operation in
            switch operation {
            case .put: false
            case .range, .deleteRange: true
            case .transaction(let nested): !nested.puts
            }
        }
    }
}

extension StoreCore {
    /// - Returns: the alarm if it is, or was, active.
    mutating func apply(_ command: AlarmCommand) -> [Alarm] {
        switch command.action {
        case .activate:
            alarms.activate(command.alarm)
            notes.append((StoreNote.alarm(command.alarm), StoreNote.alarmValue))
            return [command.alarm]
        case .deactivate:
            var named = [command.alarm]
            // A client cannot tell the two corruption alarms apart, so it clears both.
            if command.alarm.kind == .corrupt { named.append(.quarantine(of: command.alarm.member)) }
            var wasActive = false
            for alarm in named where alarms.deactivate(alarm) {
                notes.append((StoreNote.alarm(alarm), nil))
                wasActive = true
            }
            return wasActive ? [command.alarm] : []
        }
    }
}
