import Logging
import MemberIdentity
import NIOPosix
import Replica
import Storage
import Transport

/// The starting point of a member: its opened and checked storage, and the first state of both machines.
package struct Bootstrap {
    var identity: MemberIdentity
    var storage: MemberStorage
    var initial: InitialState
    var machine: ApplyMachine<StateDatabase>
    var flushPolicy: FlushPolicy
    /// See ``RunNumber``.
    var run: UInt64

    /// Opens the member's data or creates it. A new member's settings are checked before anything is written.
    package static func open(
        _ configuration: MemberConfiguration, durability: RaftLog.Durability, group: MultiThreadedEventLoopGroup,
        logger: Logger
    ) async throws -> sending Bootstrap {
        var enrolment: Enrolment?
        let identity: MemberIdentity
        // As in etcd, a member with data ignores the initial settings, because the cluster may have changed since.
        if let stored = try MemberStorage.storedIdentity(dataDirectory: configuration.dataDirectory) {
            identity = stored
        } else {
            try configuration.checkFounding()
            try AddressCheck.refuseUnusable(in: configuration)
            let found = try await Enrolment.find(configuration, group: group, logger: logger)
            (enrolment, identity) = (found, found.identity)
        }
        let (storage, recovery) = try MemberStorage.open(
            dataDirectory: configuration.dataDirectory, walDirectory: configuration.logDirectory,
            newIdentity: identity, durability: durability)
        for notice in recovery.notices { logger.warning("\(notice)") }
        var start = try Bootstrap(storage, recovery, configuration: configuration)
        if start.machine.members.isEmpty {
            // The state is new, or its creation was interrupted. A state with applied entries always has members.
            guard start.machine.applied == .zero else { throw MemberError.noMembers(configuration.dataDirectory) }
            try configuration.checkFounding()
            if enrolment == nil, configuration.initialClusterState == .existing {
                enrolment = try await Enrolment.find(configuration, group: group, logger: logger)
            }
            try start.enrol(enrolment ?? .founding(configuration), configuration)
            try DataDirectory(configuration.dataDirectory, walDirectory: nil).forgetEarlierPeers()
        } else if configuration.membership.forcesNewCluster {
            try start.forceNewCluster(configuration, logger: logger)
        } else {
            if start.machine.removedMembers.contains(identity.memberID) { throw MemberError.removed }
            if start.machine.isQuarantined { throw MemberError.quarantined(member: identity.memberID.hexText) }
            try await refuseDouble(of: identity, among: start.machine.members, configuration, group: group)
        }
        return start
    }

    private init(_ storage: MemberStorage, _ recovery: MemberRecovery, configuration: MemberConfiguration) throws {
        self.storage = storage
        identity = storage.identity
        // Flush at least twice between two cuts of the log, because only flushed entries can be cut.
        flushPolicy = FlushPolicy(
            entries: UInt64(max(1, min(50_000, configuration.snapshotCount / 2))), bytes: FlushPolicy().bytes)
        let state = try StateDatabase(storage.states.files, policy: flushPolicy)
        machine = try ApplyMachine(
            id: identity.memberID, history: state, applied: recovery.applied.index, term: recovery.applied.term,
            configuration: recovery.applied.configuration)
        initial = InitialState(
            hardState: recovery.log.hardState, configuration: machine.configuration, base: recovery.log.base,
            entries: recovery.log.entries, applied: machine.applied)
        run = RunNumber.next(wallMicroseconds: RunNumber.wallMicroseconds(), last: machine.lastRun(in: initial.entries))
    }

    /// Writes the first list of members. The identity is stored already, so the list must belong to it.
    private mutating func enrol(_ enrolment: Enrolment, _ configuration: MemberConfiguration) throws {
        guard enrolment.identity == identity else { throw MemberError.notFounded(configuration.dataDirectory) }
        if enrolment.isFounder { machine.bootstrap(enrolment.members) } else { machine.join(enrolment.members) }
        try flushState()
    }

    /// Commits the whole log and removes all other members. Both are one record of the log, so a crash leaves either
    /// the old member or the new cluster.
    private mutating func forceNewCluster(_ configuration: MemberConfiguration, logger: Logger) throws {
        let term = Term(max(initial.hardState.term, machine.appliedTerm).rawValue + 1)
        guard let entries = try machine.forceSoleMembership(after: initial.entries, term: term) else {
            throw MemberError.nothingToForce(configuration.dataDirectory)
        }
        initial.hardState = HardState(term: term, vote: identity.memberID, commit: machine.applied)
        initial.entries += entries
        try storage.log.append(hardState: initial.hardState, entries: entries)
        try flushState()
        logger.warning("this member is now the only one; drop --force-new-cluster before its next start")
    }

    private mutating func flushState() throws {
        try machine.commit { state, applied, term, configuration in
            try state.commit(applied: applied, term: term, configuration: configuration)
            try state.flush()
        }
        initial.configuration = machine.configuration
        initial.applied = machine.applied
    }

    /// Refuses to run under the id of a living process, or to take another member's name. This process does not listen
    /// yet, so any answer at the member's peer URLs comes from another.
    private static func refuseDouble(
        of identity: MemberIdentity, among members: [MemberAttributes], _ configuration: MemberConfiguration,
        group: MultiThreadedEventLoopGroup
    ) async throws {
        guard let own = members.first(where: { $0.id == identity.memberID }) else { return }
        // Skip this check for the default peer URL. All stores that advertise it have the same ids, so an unrelated store on
        // this machine would look like a second process of this member.
        if own.peerURLs != MemberConfiguration().initialAdvertisePeerURLs.map(\.text) {
            let answers = await PeerTransport.survey(
                PeerAddress.usable(own.peerURLs), timeout: PeerSurvey.timeout, group: group,
                options: try configuration.peerOptions())
            if answers.contains(where: { $0.respondent == own.id && $0.report.clusterID == identity.clusterID }) {
                throw MemberError.runsElsewhere(member: own.id.hexText, peerURLs: own.peerURLs)
            }
        }
        let name = configuration.name
        if configuration.isNamed, name != own.name, let other = members.first(where: { $0.name == name }) {
            throw MemberError.nameTaken(name: name, member: other.id.hexText)
        }
    }
}

extension MemberAttributes {
    init(_ member: ClusterMember) {
        self.init(
            id: member.id, name: member.name, peerURLs: member.peerURLs.map(\.text),
            clientURLs: member.clientURLs.map(\.text), isLearner: member.isLearner)
    }
}
