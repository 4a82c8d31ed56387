import Raft

/// Decides what a leader sends next to one follower that is far behind.
///
/// When nothing moves, the plan probes with an empty append at the last index sent. The follower acknowledges it if
/// only an answer was lost, rejects it if data was lost, and says nothing while it is unreachable or installs the
/// snapshot. So data is sent again only after a rejection.
struct CatchUpPlan {
    enum Step: Equatable {
        case wait
        case probe(LogIndex)
        /// Send the snapshot, or the rest of it, and call `snapshotEnded`.
        case sendSnapshot
        /// Send entries when the bandwidth allows, and call `sentEntries`.
        case sendEntries(after: LogIndex)
        case finish
    }

    private enum Delivery { case due, underWay, delivered }

    /// A transfer without progress ends after this long, because it holds space on the disk. It outlasts a reboot.
    static let patience = Duration.seconds(300)
    static let probeInterval = Duration.seconds(1)
    /// The most appends that may wait for their acknowledgement.
    static let window = 8

    private let follower: MemberID
    private let term: Term
    private let snapshotIndex: LogIndex
    private var delivery = Delivery.due
    private var furthestByte: UInt64 = 0
    /// The follower has acknowledged everything up to here.
    private(set) var match = LogIndex.zero
    /// The last index of each append that is not acknowledged yet.
    private var inFlight: [LogIndex] = []
    private var rejectedIndex = LogIndex.zero
    /// The commit index at the time when Raft took over.
    private var goal: LogIndex?
    private var lastProgress: Instant
    private var nextProbe: Instant

    init(follower: MemberID, term: Term, snapshotIndex: LogIndex, now: Instant) {
        self.follower = follower
        self.term = term
        self.snapshotIndex = snapshotIndex
        (lastProgress, nextProbe) = (now, now)
    }

    /// Whether the follower holds all that the snapshot stands for.
    var isInstalled: Bool { match >= snapshotIndex }

    /// The follower has rejected an append that follows `index`.
    mutating func rejected(at index: LogIndex) {
        if index >= snapshotIndex { rejectedIndex = max(rejectedIndex, index) }
    }

    /// The snapshot was sent up to this byte. Sending the same bytes again is no progress.
    mutating func snapshotReached(byte: UInt64, now: Instant) {
        if byte > furthestByte { (furthestByte, lastProgress) = (byte, now) }
    }

    mutating func snapshotEnded(isDelivered: Bool, now: Instant) {
        delivery = isDelivered ? .delivered : .due
        // Rejections up to now answer probes from before this attempt.
        rejectedIndex = .zero
        nextProbe = now + Self.probeInterval
    }

    mutating func sentEntries(through index: LogIndex) { inFlight.append(index) }

    /// - Parameter spooled: the last entry that can be sent.
    mutating func nextStep(_ status: RaftStatus, spooled: LogIndex, now: Instant) throws(TransferError) -> Step {
        guard status.role == .leader, status.term == term else { throw .cancelled }
        guard let member = status.progress.first(where: { $0.id == follower }) else { throw .noFollower }
        observe(member, now: now)
        // The spool stays until the follower is level, because the log may be cut again just after Raft took over.
        goal = member.replication == .replicate ? goal ?? status.commit : nil
        if let goal, match >= goal { return .finish }
        guard now < lastProgress + Self.patience else { throw .noProgress }
        guard member.replication == .snapshot, delivery != .underWay else { return .wait }

        if rejectedIndex > match {
            rejectedIndex = .zero
            inFlight.removeAll()
            if !isInstalled {
                guard delivery == .due else { throw .snapshotLost }
                delivery = .underWay
                return .sendSnapshot
            }
        }
        let sent = inFlight.last ?? max(match, snapshotIndex)
        if isInstalled, sent < spooled, inFlight.count < Self.window { return .sendEntries(after: sent) }
        guard now >= nextProbe else { return .wait }
        nextProbe = now + Self.probeInterval
        return .probe(sent)
    }

    private mutating func observe(_ member: RaftStatus.Member, now: Instant) {
        if member.match > match {
            (match, lastProgress) = (member.match, now)
            inFlight.removeAll { $0 <= member.match }
            if isInstalled { nextProbe = now + Self.probeInterval }
        }
        // An installation takes time in proportion to the state, and the follower answers heartbeats meanwhile.
        if delivery == .delivered, !isInstalled, member.isRecentlyActive { lastProgress = now }
    }
}
