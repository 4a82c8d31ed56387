import Logging
import MemberIdentity
import NIOCore
import Replica
import Storage
import Transport

/// The identity and the first list of members for a member without data. Finding them creates no member.
///
/// A member that has started before is refused. Without its data it could vote twice in one term, which could elect
/// two leaders.
struct Enrolment {
    var identity: MemberIdentity
    var members: [MemberAttributes]
    /// A founder knows the state at index 0. Other members need a snapshot, because no entry names the founders.
    var isFounder: Bool

    /// The peers may need a moment to apply the addition, so a refusal is final only after this many attempts.
    private static let joinAttempts = 4

    /// Asks the peers that `--initial-cluster` names.
    static func find(
        _ configuration: MemberConfiguration, group: any EventLoopGroup, logger: Logger
    ) async throws -> Enrolment {
        let peers = try configuration.listedPeerURLs.map { try PeerAddress($0) }
        guard configuration.initialClusterState == .existing else {
            let founder = founding(configuration)
            try await FoundingCheck(founder: founder, configuration: configuration, group: group, logger: logger)
                .waitUntilSafe(asking: peers)
            return founder
        }
        let options = try configuration.peerOptions()
        var attempts = 0
        while true {
            let reports = await PeerTransport.survey(peers, timeout: .seconds(2), group: group, options: options).map(
                \.report)
            attempts += 1
            do {
                return try joining(configuration, reports: reports)
            } catch {
                if attempts < joinAttempts {
                    try await Task.sleep(for: .milliseconds(250))
                    continue
                }
                // Peers that speak only newer versions give no report. This query throws their refusal.
                if reports.isEmpty {
                    _ = try await PeerTransport.queryCluster(
                        peers, timeout: .seconds(1), group: group, logger: logger, options: options)
                }
                throw error
            }
        }
    }

    /// Returns the founder that the settings describe.
    static func founding(_ configuration: MemberConfiguration) -> Enrolment {
        let token = configuration.initialClusterToken
        let founders = configuration.initialCluster.founders(token: token)
        let identity = MemberIdentity(
            clusterID: configuration.initialCluster.clusterID(token: token).rawValue,
            memberID: founders.first { $0.name == configuration.name }?.id ?? .none)
        return Enrolment(identity: identity, members: founders.map { MemberAttributes($0) }, isFounder: true)
    }

    /// Finds the unstarted member that has this one's peer URLs. A peer that is behind may still report a predecessor
    /// with the same URLs or name, so one report that fits is enough.
    static func joining(_ configuration: MemberConfiguration, reports: [ClusterReport]) throws(MemberError) -> Enrolment
    {
        guard !reports.isEmpty else { throw .clusterUnreachable(configuration.listedPeerURLs) }
        let clusters = Set(reports.map { ClusterID($0.clusterID).description })
        guard clusters.count == 1 else { throw .mixedClusters(clusters.sorted()) }
        let name = configuration.name
        let advertised = configuration.initialAdvertisePeerURLs.map(\.text)
        let spellings = [Set(advertised), Set(configuration.initialCluster[name]?.peerURLs.map(\.text) ?? advertised)]
        let started = Set(reports.flatMap(\.members).filter(\.hasStarted).map(\.id))
        var refusal = MemberError.notAMember(name: name, peerURLs: advertised)
        for report in reports where report.isStorable {
            guard let own = report.members.first(where: { spellings.contains(Set($0.peerURLs)) }) else { continue }
            if started.contains(own.id) {
                refusal = .alreadyBootstrapped(member: own.id.hexText, name: name)
            } else if let other = report.members.first(where: { $0.name == name && $0.id != own.id }) {
                refusal = .nameTaken(name: name, member: other.id.hexText)
            } else {
                let identity = MemberIdentity(clusterID: report.clusterID, memberID: own.id)
                let founder = founding(configuration)
                if founder.identity == identity { return founder }
                return Enrolment(
                    identity: identity, members: report.members.map { MemberAttributes($0) }, isFounder: false)
            }
        }
        throw refusal
    }
}

extension MemberConfiguration {
    /// The peer URLs of the other members in `--initial-cluster`.
    fileprivate var listedPeerURLs: [String] {
        initialCluster.members.filter { $0.name != name }.flatMap(\.peerURLs).map(\.text)
    }
}

extension ClusterReport {
    /// Whether the ids are valid and the texts fit the state's format, which counts in 16 bits.
    fileprivate var isStorable: Bool {
        clusterID != 0
            && members.allSatisfy { member in
                let texts = [member.name] + member.peerURLs + member.clientURLs
                return member.id != .none && texts.count <= UInt16.max
                    && texts.allSatisfy { $0.utf8.count <= UInt16.max }
            }
    }
}

extension MemberAttributes {
    fileprivate init(_ member: ClusterReport.Member) {
        self.init(
            id: member.id, name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs,
            isLearner: member.isLearner)
    }
}
