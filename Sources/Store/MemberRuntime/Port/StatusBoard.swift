import Replica
import Synchronization

/// The member's status, which any thread may read. Each field holds the last value that its owner wrote.
package struct MemberStatus: Sendable {
    package var leadership: LeaderView
    package var committed = LogIndex.zero
    package var applied = LogIndex.zero
    package var revision: Int64 = 1
    package var compactedRevision: Int64 = -1
    package var keys = 0
    package var leaderChanges: UInt64 = 0
    package var databaseBytes: Int64 = 0
    package var databaseBytesInUse: Int64 = 0
    package var alarms: [Alarm] = []
    package var isLearner = false
    /// Set while this member sends its clients to the others.
    package var sickness: Sickness?
    /// The etcd version that every member serves.
    package var etcdClusterVersion = VersionText.cluster

    mutating func setLeader(_ leadership: LeaderView) {
        if leadership.leader != .none,
            leadership.leader != self.leadership.leader || leadership.term != self.leadership.term
        {
            leaderChanges += 1
        }
        self.leadership = leadership
    }
}

/// The status that the threads share, behind one short lock.
final class StatusBoard: Sendable {
    private let status: Mutex<MemberStatus>
    private let readIndex = Atomic<UInt64>(0)
    /// Every request reads this, so it needs no lock.
    let isLearner = Atomic(false)
    let overview = Mutex(MemberOverview())

    init(_ status: MemberStatus) { self.status = Mutex(status) }

    var current: MemberStatus { status.withLock { $0 } }

    /// The index from which the applied state may answer a linearizable read at once. It is set only while this member
    /// leads as the only voter; see `RaftNode.soleReadIndex`.
    var soleReadIndex: LogIndex? {
        get {
            let index = readIndex.load(ordering: .acquiring)
            return index == 0 ? nil : LogIndex(index)
        }
        set { readIndex.store(newValue?.rawValue ?? 0, ordering: .releasing) }
    }

    /// Publishes the list of members, and whether member `id` is a learner in it.
    func setMembers(_ members: [MemberAttributes], own id: MemberID) {
        let learns = members.contains { $0.id == id && $0.isLearner }
        overview.withLock { $0.members = members }
        isLearner.store(learns, ordering: .relaxed)
        // A member that has never started has published neither its URLs nor its version.
        let hasOlder = members.contains { !$0.clientURLs.isEmpty && $0.protocolVersion < .logins }
        update { status in
            status.isLearner = learns
            status.etcdClusterVersion = hasOlder ? VersionText.olderCluster : VersionText.cluster
        }
    }

    @discardableResult
    func update<Result: Sendable>(_ change: (inout MemberStatus) -> Result) -> Result {
        status.withLock { status in change(&status) }
    }
}
