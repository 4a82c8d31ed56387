/// How often each kind of thing happened. A kind that never happens in many seeds means that the simulator has stopped
/// looking somewhere.
public struct Census: Sendable {
    public enum Kind: Int, CaseIterable, Sendable {
        case elections, leadershipTransfers
        case entriesApplied, proposalsRefused
        case inlineSyncs, inlineApplies, logRests
        case snapshotsSent, snapshotsFailed, snapshotsInstalled, logCuts
        case crashes, crashesOfAll, crashesDuringSync, crashesDuringVoteSync, crashesAfterVote,
            crashesBeforeInstall, crashesBetweenInstallAndReset
        case restarts, writesLost, tornWritesDropped, stateRollbacks, interruptedInstallsFinished, catchUpsFromLog
        case messagesLost, messagesDuplicated, messagesReordered
        case fullPartitions, oneWayPartitions, isolations, flappingLinks, lossyLinks
        case slowSyncs, stalledSyncs, crawlingDisks, fullDisks, readErrors
        case logsDamaged, statesDamaged, damagedMembersStopped, majoritiesDamaged
        case stalls, pauses, starvations, stuckApplies, driftingClocks, clockJumps, clockStops
        case resignations, sickMembersOutlasted, slowClustersOutlasted
        case votersAdded, learnersAdded, learnersPromoted, votersDemoted, membersRemoved, leadersRemoved,
            jointChanges, membersReplaced, removedMembersStopped, membershipChangesRefused
        case spaceAlarmsRaised, spaceAlarmsDisarmed
        case restsOfAll, restsOfQuorum
        case puts, gets, pastReads, transactions, deletes, compactions, hashes, invalidRequests
        case leaseGrants, leaseRenewals, leaseRevocations, leaseQueries, leaseExpiries, alarmsRaised, alarmsCleared
        case leaseCheckpoints, leaseCheckpointsCleared
        case proposalsMadeAgain, repetitionsLeftOut, leadersLostWithRequests, upgrades, versionsRaised
        case leaderReadsForwarded, clientTimeouts, clientRetries
        case watchesBegun, watchEvents, watchProgress, watchesPaused, watchReconnects, watchCatchUps, farWatchCatchUps,
            watchesCompacted
        case authCommands, proposalsForbidden, readsForbidden, watchesForbidden
        case historiesJudged, historiesUndecided
        case digestsCompared

        /// As the table shows it: `snapshotsSent` is `snapshots sent`.
        public var title: String {
            var title = ""
            for character in String(describing: self) {
                if character.isUppercase { title += " " }
                title += character.lowercased()
            }
            return title
        }

        /// Whether this event must occur at least once in this many seeds. The chance of missing it is below one in a
        /// million, so the check also holds for seeds that were never run.
        /// - Parameter faults: what was allowed to go wrong; nil for everything.
        public func isExpected(seeds: Int, members: Int, faults: [FaultKind]?, logins: Bool) -> Bool {
            guard seeds >= (isRare ? 500 : 100) else { return false }
            if let causes, let faults, !causes.contains(where: faults.contains) { return false }
            return switch self {
            case .leadershipTransfers, .fullPartitions, .oneWayPartitions, .isolations, .flappingLinks,
                .majoritiesDamaged, .damagedMembersStopped, .membersReplaced, .restsOfQuorum, .logsDamaged,
                .statesDamaged, .lossyLinks, .resignations:
                members > 2
            case .sickMembersOutlasted, .slowClustersOutlasted: members > 2 && !logins
            case .snapshotsSent, .snapshotsFailed, .snapshotsInstalled, .crashesDuringVoteSync, .crashesAfterVote,
                .crashesBeforeInstall, .crashesBetweenInstallAndReset, .interruptedInstallsFinished, .catchUpsFromLog,
                .messagesLost,
                .messagesDuplicated, .messagesReordered, .leaderReadsForwarded, .leadersRemoved, .proposalsMadeAgain,
                .repetitionsLeftOut, .leadersLostWithRequests:
                members > 2
            case .authCommands, .proposalsForbidden, .readsForbidden, .watchesForbidden: logins
            // It should not happen.
            case .historiesUndecided: false
            default: true
            }
        }

        /// It happens in three to fifteen of a hundred seeds, anything else in more.
        private var isRare: Bool {
            switch self {
            case .membershipChangesRefused, .majoritiesDamaged, .leadersRemoved, .removedMembersStopped, .votersDemoted,
                .learnersAdded, .learnersPromoted, .interruptedInstallsFinished, .spaceAlarmsRaised,
                .slowClustersOutlasted:
                true
            default: false
            }
        }

        /// The faults that can cause this event. It is expected only if at least one of them is allowed; nil if it needs no
        /// fault.
        private var causes: [FaultKind]? {
            let crashes: [FaultKind] = [.crash, .crashMost, .crashAll]
            return switch self {
            case .elections, .entriesApplied, .logCuts, .restsOfAll, .restsOfQuorum, .leaderReadsForwarded,
                .digestsCompared, .proposalsMadeAgain, .leadersLostWithRequests, .versionsRaised, .inlineSyncs,
                .inlineApplies, .logRests:
                nil
            case .puts, .gets, .pastReads, .transactions, .deletes, .compactions, .hashes, .invalidRequests,
                .leaseGrants, .leaseRenewals, .leaseRevocations, .leaseQueries, .leaseExpiries, .leaseCheckpoints,
                .leaseCheckpointsCleared, .alarmsRaised,
                .alarmsCleared, .watchesBegun, .watchEvents, .watchProgress, .watchesPaused, .watchReconnects,
                .watchCatchUps, .farWatchCatchUps, .historiesJudged, .historiesUndecided:
                nil
            case .authCommands, .proposalsForbidden, .readsForbidden, .watchesForbidden: nil
            case .leadershipTransfers: [.transfer]
            case .snapshotsSent, .snapshotsInstalled, .crashes, .restarts, .writesLost, .stateRollbacks,
                .catchUpsFromLog,
                .tornWritesDropped, .clientTimeouts, .clientRetries, .watchesCompacted, .repetitionsLeftOut, .upgrades:
                crashes
            case .proposalsRefused: [.lateMessages]
            case .snapshotsFailed: [.lostSnapshots]
            case .crashesOfAll: [.crashAll]
            case .crashesDuringSync: [.crashInSync]
            case .crashesDuringVoteSync, .crashesAfterVote: [.crashInVote]
            case .crashesBeforeInstall, .crashesBetweenInstallAndReset, .interruptedInstallsFinished: [.crashInSnapshot]
            case .messagesLost: [.loss]
            case .messagesDuplicated: [.duplication]
            case .messagesReordered: [.lateMessages]
            case .fullPartitions: [.partition]
            case .oneWayPartitions: [.oneWayPartition]
            case .isolations: [.isolatedLeader]
            case .flappingLinks: [.flappingLinks]
            case .slowSyncs: [.slowSyncs]
            case .stalledSyncs: [.stalledSync]
            case .fullDisks: [.fullDisk]
            case .readErrors: [.readError]
            case .logsDamaged: [.damagedLog]
            case .statesDamaged: [.damagedState]
            case .damagedMembersStopped, .membersReplaced: [.damagedLog, .damagedState]
            case .majoritiesDamaged: [.damagedMajority]
            case .stalls: [.stall]
            case .pauses: [.pause]
            case .starvations: [.starvation]
            case .stuckApplies: [.stuckApply]
            case .lossyLinks: [.lossyLinks]
            case .crawlingDisks, .slowClustersOutlasted: [.crawlingDisk]
            case .resignations: [.stalledSync, .crawlingDisk, .stuckApply]
            case .sickMembersOutlasted: FaultKind.sicknesses
            case .driftingClocks: [.clockDrift]
            case .clockJumps: [.clockJump]
            case .clockStops: [.clockStop]
            case .votersAdded, .learnersAdded, .learnersPromoted, .votersDemoted, .membersRemoved, .leadersRemoved,
                .jointChanges, .removedMembersStopped, .membershipChangesRefused:
                [.membership]
            case .spaceAlarmsRaised, .spaceAlarmsDisarmed: [.smallQuota]
            }
        }
    }

    private var counts = [Int](repeating: 0, count: Kind.allCases.count)

    public init() {}

    public subscript(kind: Kind) -> Int {
        get { counts[kind.rawValue] }
        set { counts[kind.rawValue] = newValue }
    }

    package mutating func count(_ kind: Kind) { counts[kind.rawValue] += 1 }

    public mutating func add(_ other: Census) {
        for kind in Kind.allCases { self[kind] += other[kind] }
    }
}
