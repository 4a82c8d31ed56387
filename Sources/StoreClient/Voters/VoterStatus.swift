import EtcdClient

/// The store's voters, the machines beside them, and what self-repair does about them.
public struct VoterStatus: Hashable, Sendable, Codable {
    /// A machine's part in the store.
    public enum Role: String, Sendable, Codable, CaseIterable {
        case voter, learner
        /// An idle proxy, which self-repair may make a voter.
        case proxy
        /// A proxy that only a person makes a voter again.
        case demoted
    }

    /// Why the voters need a person's attention. The raw values are the labels in `/metrics`.
    public enum Warning: String, Sendable, Codable, CaseIterable {
        case fewerThanWanted = "fewer-than-wanted"
        /// Nobody has set a number, the store survives no failure, and there are proxies that could vote.
        case fewerThanThree = "fewer-than-three"
        case moreThanWanted = "more-than-wanted"
        /// A demoted machine was added again by hand. If it stops being a voter, self-repair will not choose it.
        case demotedVoter = "demoted-voter"
    }

    /// The repair under way.
    public struct Progress: Hashable, Sendable, Codable, CustomStringConvertible {
        public var reason: RepairReason
        /// The name of the voter that leaves; nil if a voter is only added.
        public var leaving: String?
        /// The name of the proxy that joins; nil while there is none.
        public var successor: String?

        public var description: String {
            guard let leaving else { return "adding \(successor ?? "a proxy") as a voter" }
            return successor.map { "replacing the \(reason) voter \(leaving) with \($0)" }
                ?? "taking the \(reason) voter \(leaving) out"
        }
    }

    /// The number of voters that the leader keeps.
    public var wanted: Int
    /// False if nobody has set the number, so that it follows the member list.
    public var isWantedSet: Bool
    /// The machines by name, sorted. A member that has not started is listed by its id.
    public var voters: [String]
    public var learners: [String]
    public var idleProxies: [String]
    /// Also those that do not run.
    public var demoted: [String]
    /// The voter of ``Warning/demotedVoter``; the first by name if there are several.
    public var demotedVoter: String?
    public var repair: Progress?
    public var blocker: RepairBlocker?
    public var warning: Warning?

    /// Returns nil for a machine that is no member and does not offer itself.
    public func role(of name: String) -> Role? {
        let roles: [(Role, [String])] = [
            (.voter, voters), (.learner, learners), (.proxy, idleProxies), (.demoted, demoted),
        ]
        return roles.first { $0.1.contains(name) }?.0
    }

    /// The warning with its figures and the next step, for people.
    public var warningText: String? {
        let present = "the store has \(voters.count) voter\(voters.count == 1 ? "" : "s")"
        switch warning {
        case nil: return nil
        case .fewerThanWanted where idleProxies.isEmpty:
            return "\(present) of \(wanted) wanted, and no idle proxy; start another gulpd"
                + (demoted.first.map { ", or run gulpctl member promote \($0)" } ?? "")
        case .fewerThanWanted:
            return "\(present) of \(wanted) wanted, beside idle proxies; the leader's self-repair promotes them"
        case .fewerThanThree:
            let command = idleProxies.isEmpty ? "promote \(demoted.first ?? "NAME")" : "voters 3"
            return "\(present) beside idle proxies, and stops if a voter fails; run gulpctl member \(command)"
        case .moreThanWanted: return "\(present), and wants \(wanted); choose one for gulpctl member demote NAME"
        case .demotedVoter:
            let name = demotedVoter ?? "NAME"
            return "\(name) votes but is still marked as demoted, so self-repair would not choose it again; "
                + "run gulpctl member promote \(name)"
        }
    }
}

extension VoterStatus {
    package init(_ records: RepairRecords.Contents, members: [ClusterMember]) {
        let exclusions = records.exclusions
        let taken = Set(members.map(\.name)).union(exclusions.retired.keys)
        let addresses = Set(members.flatMap(\.peerURLs))
        let idle = records.standbys.filter {
            !taken.contains($0.name) && !exclusions.bars($0) && addresses.isDisjoint(with: $0.peerURLs)
        }
        voters = members.filter { !$0.isLearner }.map(\.label).sorted()
        learners = members.filter(\.isLearner).map(\.label).sorted()
        // After a restart a proxy has two offers, until the lease of the first ends.
        idleProxies = Set(idle.map(\.name)).sorted()
        demoted = Set(exclusions.demoted.keys).subtracting(taken).sorted()
        demotedVoter = members.filter { !$0.isLearner && exclusions.hasEarlierDemotion(of: $0) }.map(\.name).min()
        wanted = records.wantedVoters ?? records.repair?.voters ?? voters.count
        isWantedSet = records.wantedVoters != nil
        repair = records.repair.map {
            Progress(reason: $0.reason, leaving: $0.reason == .vacancy ? nil : $0.name, successor: $0.successor?.name)
        }
        // The leader needs a moment to see that a person has lowered the number.
        let isOutdated = records.blocker == RepairBlocker(.noProxy) && voters.count >= wanted
        blocker = isOutdated ? nil : records.blocker
        if voters.count < wanted {
            warning = .fewerThanWanted
        } else if voters.count > wanted, repair == nil {
            warning = .moreThanWanted
        } else if voters.count < 3, !isWantedSet, !(idleProxies.isEmpty && demoted.isEmpty) {
            warning = .fewerThanThree
        } else if demotedVoter != nil {
            warning = .demotedVoter
        }
    }

    /// Reads the status from the store.
    public init(reading client: EtcdClient) async throws {
        let records = try await RepairRecords(client).read()
        self.init(records, members: try await client.members())
        // In a full store the leader cannot record what holds it up.
        guard repair != nil || !idleProxies.isEmpty else { return }
        if try await client.alarms().contains(where: { $0.kind == .noSpace }) { blocker = RepairBlocker(.storeFull) }
    }
}

extension EtcdClient {
    /// Asks a member at each of its addresses; nil if it does not answer.
    ///
    /// A machine that was installed anew may answer there as a proxy, in another member's name.
    package func status(of member: ClusterMember) async -> MemberStatus? {
        for endpoint in member.clientURLs.compactMap({ try? EtcdEndpoint($0) }) {
            let status = try? await status(of: endpoint, timeout: .seconds(2))
            if status?.header.memberID == member.id { return status }
        }
        return nil
    }
}

extension ClusterMember {
    /// Its name, or its id until it has started.
    package var label: String { name.isEmpty ? HexID(id).description : name }
}
