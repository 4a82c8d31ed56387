/// The kinds of faults in a run. A condition holds from the start to the end; everything else strikes at moments of its
/// own.
public enum FaultKind: String, CaseIterable, Sendable {
    // Conditions.
    case loss
    case duplication
    case lateMessages = "late-messages"
    case lostSnapshots = "lost-snapshots"
    case slowSyncs = "slow-syncs"
    case clockDrift = "clock-drift"
    case smallQuota = "small-quota"
    // Members.
    case crash
    case crashMost = "crash-most"
    case crashAll = "crash-all"
    case crashInSync = "crash-in-sync"
    case crashInVote = "crash-in-vote"
    case crashInSnapshot = "crash-in-snapshot"
    case crashAtElection = "crash-at-election"
    case stall
    case pause
    case starvation
    case stuckApply = "stuck-apply"
    case transfer
    case membership
    // The network.
    case partition
    case oneWayPartition = "one-way-partition"
    case isolatedLeader = "isolated-leader"
    case flappingLinks = "flapping-links"
    case lossyLinks = "lossy-links"
    // Clocks.
    case clockJump = "clock-jump"
    case clockStop = "clock-stop"
    // Disks.
    case stalledSync = "stalled-sync"
    case crawlingDisk = "crawling-disk"
    case fullDisk = "full-disk"
    case readError = "read-error"
    case damagedLog = "damaged-log"
    case damagedState = "damaged-state"
    case damagedMajority = "damaged-majority"

    /// The faults that leave a member alive, but of no use.
    package static let sicknesses: [FaultKind] = [
        .stalledSync, .crawlingDisk, .stuckApply, .pause, .starvation, .oneWayPartition, .lossyLinks,
    ]

    /// For the help of the command line.
    public var explanation: String {
        switch self {
        case .loss: "messages get lost"
        case .duplication: "messages arrive twice"
        case .lateMessages: "messages arrive long after their neighbours"
        case .lostSnapshots: "snapshots do not arrive"
        case .slowSyncs: "now and then a sync takes long"
        case .clockDrift: "clocks run at different speeds"
        case .smallQuota: "the state outgrows its quota, until the operator makes space"
        case .crash: "a member crashes, and what it had not synced is lost, the last write cut in its middle"
        case .crashMost: "a majority crashes"
        case .crashAll: "all members crash"
        case .crashInSync: "a member crashes while it syncs its log"
        case .crashInVote: "a member crashes while it votes, or just after"
        case .crashInSnapshot: "a member crashes while it installs a snapshot"
        case .crashAtElection: "all members crash when a leader was elected"
        case .stall: "a member's consensus thread stands still"
        case .pause: "a member's process stands still, while its clock goes on"
        case .starvation: "a member's process runs only for moments"
        case .stuckApply: "a member's apply thread stands still"
        case .transfer: "leadership is handed over"
        case .membership: "the operator changes the members"
        case .partition: "the network falls into two"
        case .oneWayPartition: "a member is heard by nobody, or hears nobody"
        case .isolatedLeader: "the leader is cut off"
        case .flappingLinks: "a member's links go and come"
        case .lossyLinks: "a member's links lose most messages"
        case .clockJump: "a clock leaps ahead"
        case .clockStop: "a clock stands still"
        case .stalledSync: "a disk takes no syncs for a while"
        case .crawlingDisk: "each sync of a disk takes seconds for a while"
        case .fullDisk: "a disk is full for a while"
        case .readError: "a disk fails to read once"
        case .damagedLog: "a bit flips in a record of a log"
        case .damagedState: "a bit flips in a record of a state"
        case .damagedMajority: "bits flip in the logs of a majority; seldom, since it ends the cluster"
        }
    }

    /// Whether it holds from the start to the end.
    public var isCondition: Bool {
        switch self {
        case .loss, .duplication, .lateMessages, .lostSnapshots, .slowSyncs, .clockDrift, .smallQuota: true
        default: false
        }
    }

    /// Whether it waits for a specific moment.
    package var isAmbush: Bool {
        switch self {
        case .crashInSync, .crashInVote, .crashInSnapshot, .crashAtElection: true
        default: false
        }
    }
}

/// One fault of a run, by which it can be left out or kept: a condition, or the number of a strike.
public enum FaultReference: Hashable, Sendable, CustomStringConvertible {
    case condition(FaultKind)
    case strike(Int)

    public var description: String {
        switch self {
        case .condition(let kind): kind.rawValue
        case .strike(let number): String(number)
        }
    }

    /// Parses the text of `description`.
    public init?(_ text: String) {
        if let number = Int(text), number >= 0 {
            self = .strike(number)
        } else if let kind = FaultKind(rawValue: text), kind.isCondition {
            self = .condition(kind)
        } else {
            return nil
        }
    }
}
