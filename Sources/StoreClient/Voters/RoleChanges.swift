import EtcdClient
import Foundation

/// Makes a member a proxy, and a proxy a voter. It needs no self-repair, and the leader checks each step as it checks
/// `member add` and `member remove`.
package struct RoleChanges: Sendable {
    /// Why a role was not changed.
    package enum Failure: Error, Equatable, CustomStringConvertible {
        case unknown(String, members: [String], proxies: [String])
        case lastVoter(String)
        case quorumAtRisk(String)
        case retired(String)
        /// The learner was added and never answered. It was removed again.
        case neverStarted(String, peerURLs: [String])
        case notCaughtUp(String)

        package var description: String {
            switch self {
            case .unknown(let name, let members, let proxies):
                "\"\(name)\" is no member and no proxy; the members are \(members.joined(separator: ", "))"
                    + (proxies.isEmpty ? "" : ", and the proxies \(proxies.joined(separator: ", "))")
            case .lastVoter(let name): "\(name) is the last voter; first promote a proxy by gulpctl member promote NAME"
            case .quorumAtRisk(let name):
                "without \(name), too few voters would answer; start the others, or demote the dead ones first"
            case .retired(let name): "\(name) is retired; megam nodes adopt \(name) takes it back"
            case .neverStarted(let name, let urls):
                "\(name) did not join, and stays a proxy; check that it runs, and that the members reach "
                    + urls.joined(separator: ", ")
            case .notCaughtUp(let name):
                "\(name) is a learner and has not caught up yet; repeat the command, or run gulpctl member demote \(name)"
            }
        }
    }

    /// A machine after its change.
    package struct Change: Sendable, Encodable {
        package var name: String
        /// The id that it has as a voter, or had before its demotion; nil if it was a proxy already.
        package var member: HexID?
        package var status: VoterStatus
    }

    private static let pollInterval = Duration.milliseconds(250)
    /// The time that a member gets to answer before a hand-over. A dead one must not hold the removal up.
    private static let probeTimeout = Duration.seconds(1)

    private let client: EtcdClient

    package init(_ client: EtcdClient) { self.client = client }

    // MARK: Demoting

    /// Makes a member a proxy that self-repair does not choose. A proxy only gets that mark.
    ///
    /// - Parameter subject: a name, or a member's id in hexadecimal.
    package func demote(_ subject: String) async throws -> Change {
        var records = try await RepairRecords(client).read()
        var members = try await client.members()
        let member = members.first { $0.id == UInt64(subject, radix: 16) } ?? members.first { $0.label == subject }
        let offer = records.standbys.first { offer in
            member.map { Set($0.peerURLs) == Set(offer.peerURLs) } ?? (offer.name == subject)
        }
        guard member != nil || offer != nil || records.exclusions.demoted[subject] != nil else {
            throw unknown(subject, records, members)
        }
        // A member has no name until it has started.
        let name = member.map { $0.name.isEmpty ? offer?.name : $0.name } ?? subject
        let id = member.map { HexID($0.id) }
        var marks: [String: [UInt8]] = [:]
        if let name, member != nil || records.exclusions.demoted[name] == nil {
            let demotion = Exclusion(of: id, in: records.cluster, peerURLs: member?.peerURLs ?? offer?.peerURLs)
            marks[RepairRecords.demotionKey(of: name)] = try RepairRecords.encode(demotion)
            records.exclusions.demoted[name] = demotion
        }
        if let member {
            members = try await dismiss(member, among: members, marks: marks)
        } else {
            for (key, value) in marks { try await client.put(key, value) }
        }
        return Change(name: name ?? subject, member: id, status: VoterStatus(records, members: members))
    }

    /// Removes a member so that its gulpd goes on as a proxy, and returns the remaining members.
    ///
    /// - Parameter marks: keys to write before the removal. A refusal deletes them again.
    @discardableResult
    package func dismiss(_ member: ClusterMember, among members: [ClusterMember], marks: [String: [UInt8]] = [:])
        async throws -> [ClusterMember]
    {
        guard members.contains(where: { !$0.isLearner && $0.id != member.id }) else {
            throw Failure.lastVoter(member.label)
        }
        var marks = marks
        marks[RepairRecords.dismissalKey(of: HexID(member.id))] = Array(Date().ISO8601Format().utf8)
        let keys = marks.keys.sorted()
        let marking = Transaction().then(keys.map { .get(.key($0)) }).then(marks.map { .put($0.key, $0.value) })
        let before = try await client.commit(marking, mayRepeat: true)
        // Self-repair or an earlier command may rely on a mark that was there before.
        let own = keys.indices.filter { before.get($0)?.first == nil }.map { keys[$0] }
        do {
            return try await remove(member, among: members)
        } catch let error as EtcdError where error.reason == .memberNotFound {
            // Self-repair or another person was faster.
            return members.filter { $0.id != member.id }
        } catch let error as EtcdError where !error.mayHaveBeenExecuted || error.reason == .unhealthyCluster {
            // A member that was removed meanwhile needs its marks, or it would stop permanently.
            guard try await client.members().contains(where: { $0.id == member.id }) else {
                return members.filter { $0.id != member.id }
            }
            _ = try await client.commit(Transaction().then(own.map { .delete(.key($0)) }), mayRepeat: true)
            throw error.reason == .unhealthyCluster ? Failure.quorumAtRisk(member.label) : error
        }
    }

    /// Removes a member. A leader hands over first, so that the others need not wait for an election timeout.
    @discardableResult
    package func remove(_ member: ClusterMember, among members: [ClusterMember]) async throws -> [ClusterMember] {
        await withClient(of: member) { leaving, status in
            guard status.leader == member.id else { return }
            for heir in members where !heir.isLearner && heir.id != member.id {
                let hasMoved = await withClient(of: heir) { _, _ in
                    (try? await leaving.moveLeader(to: heir.id)) != nil
                }
                if hasMoved == true { return }
            }
        }
        return try await client.removeMember(member.id)
    }

    /// Runs `body` if the member answers at one of its client URLs. The caller's endpoints may not include them.
    @discardableResult
    private func withClient<Value>(of member: ClusterMember, _ body: (EtcdClient, MemberStatus) async -> Value) async
        -> Value?
    {
        for url in member.clientURLs {
            guard let (direct, endpoint) = await client.sibling(at: url) else { continue }
            defer { Task { await direct.close() } }
            let status = try? await direct.status(of: endpoint, timeout: Self.probeTimeout)
            if let status, status.header.memberID == member.id { return await body(direct, status) }
        }
        return nil
    }

    // MARK: Promoting

    /// Adds the proxy of this name as a learner, unless it is one, and promotes it when it has caught up.
    package func promote(_ name: String, within limit: Duration) async throws -> Change {
        let deadline = ContinuousClock.now + limit
        var records = try await RepairRecords(client).read()
        var members = try await client.members()
        guard records.exclusions.retired[name] == nil else { throw Failure.retired(name) }
        guard
            let peerURLs = members.first(where: { $0.name == name && !name.isEmpty })?.peerURLs
                ?? records.standbys.first(where: { $0.name == name })?.peerURLs
                ?? records.exclusions.demoted[name]?.peerURLs
        else { throw unknown(name, records, members) }

        var member: ClusterMember
        if let present = members.first(where: { Set($0.peerURLs) == Set(peerURLs) && [name, ""].contains($0.name) }) {
            member = present
        } else {
            (member, members) = try await client.addMember(peerURLs: peerURLs, isLearner: true)
        }
        while member.isLearner {
            do {
                members = try await client.promoteMember(member.id)
            } catch let error as EtcdError where [.failedPrecondition, .unavailable].contains(error.code) {
                // The learner is behind, a leader is being elected, or self-repair has promoted the learner already. Wait,
                // and read the members again.
                try await Task.sleep(for: Self.pollInterval)
                members = try await client.members()
            }
            guard let present = members.first(where: { $0.id == member.id }) else {
                throw Failure.neverStarted(name, peerURLs: peerURLs)
            }
            member = present
            guard member.isLearner, ContinuousClock.now >= deadline else { continue }
            guard member.name.isEmpty else { throw Failure.notCaughtUp(name) }
            // Remove the learner that never started. The number of learners is limited, so it would block self-repair from
            // adding its own.
            try await dismiss(member, among: members)
            throw Failure.neverStarted(name, peerURLs: peerURLs)
        }
        // The mark goes last, because a repeated command may need its peer URLs.
        if records.exclusions.demoted.removeValue(forKey: name) != nil {
            try await client.delete(.key(RepairRecords.demotionKey(of: name)))
        }
        return Change(name: name, member: HexID(member.id), status: VoterStatus(records, members: members))
    }

    private func unknown(_ name: String, _ records: RepairRecords.Contents, _ members: [ClusterMember]) -> Failure {
        let status = VoterStatus(records, members: members)
        return .unknown(name, members: status.voters + status.learners, proxies: status.idleProxies + status.demoted)
    }
}
