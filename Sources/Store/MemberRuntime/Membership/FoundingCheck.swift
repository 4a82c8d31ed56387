import Logging
import MemberIdentity
import NIOCore
import Replica
import Storage
import Transport

/// Asks the peers of a founder without data, and does what ``FoundingRules`` decides.
struct FoundingCheck {
    let founder: Enrolment
    let configuration: MemberConfiguration
    let group: any EventLoopGroup
    let logger: Logger

    private var cluster: UInt64 { founder.identity.clusterID }
    private var directory: DataDirectory {
        DataDirectory(configuration.dataDirectory, walDirectory: nil, hasAgent: configuration.agent != nil)
    }

    /// Returns when the founder cannot end up in a cluster in which it has voted before.
    func waitUntilSafe(asking peers: [PeerAddress]) async throws {
        var listener: PeerTransport?
        do {
            try await askUntilSafe(peers, listener: &listener)
        } catch {
            await listener?.shutdown()
            throw error
        }
        await listener?.shutdown()
    }

    private func askUntilSafe(_ peers: [PeerAddress], listener: inout PeerTransport?) async throws {
        var earlierPeers = try directory.earlierPeers(of: cluster)
        var rules = FoundingRules(founder: founder, name: configuration.name, hasRunBefore: earlierPeers != nil)
        var awaited: [String]?
        while true {
            let answers = try await ask(Array(Set(peers + PeerAddress.usable(earlierPeers ?? []))))
            let step = rules.nextStep(after: answers)
            if rules.hasRunBefore { earlierPeers = try note(answers, beside: earlierPeers) }
            switch step {
            case .begin:
                return warnOfOtherClusters(in: answers)
            case .refuse(let error):
                throw error
            case .wait(let names):
                if listener == nil { listener = try await listen() }
                if names != awaited { warnOfWait(for: names) }
                awaited = names
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func ask(_ peers: [PeerAddress]) async throws -> [FoundingRules.Answer] {
        let (id, group, logger) = (founder.identity.memberID, group, logger)
        // Peers that speak only newer versions give no report. This query throws their refusal.
        let options = try configuration.peerOptions()
        async let first = PeerTransport.queryCluster(
            peers, timeout: .seconds(2), group: group, logger: logger, options: options)
        let answers = await PeerTransport.survey(peers, from: id, timeout: .seconds(2), group: group, options: options)
        _ = try await first
        return answers.map { FoundingRules.Answer(respondent: $0.respondent, report: $0.report) }
    }

    /// The note outlasts this process: a later start must not take the old members' silence for their end. It names
    /// the members that were added after the founding, because they must be asked too.
    private func note(_ answers: [FoundingRules.Answer], beside noted: [String]?) throws -> [String] {
        let added = answers.filter { $0.report.clusterID == cluster }.flatMap(\.report.members)
            .filter { $0.id != founder.identity.memberID }.flatMap(\.peerURLs)
        let urls = Set(added + (noted ?? [])).sorted()
        if urls != noted { try directory.noteEarlierPeers(urls, of: cluster) }
        return urls
    }

    /// Shows the other founders that this one has no data. The listener belongs to no cluster, so it refuses the old members' streams.
    private func listen() async throws -> PeerTransport {
        let transport = PeerTransport(
            identity: PeerTransport.Identity(
                clusterID: ClusterID.unknown.rawValue, memberID: founder.identity.memberID),
            group: group, logger: logger, delegate: WaitingFounder(cluster: cluster),
            options: try MemberTLS(configuration, logger: logger).peerOptions)
        do {
            try await transport.start(listen: configuration.listenPeerURLs.map { try PeerAddress($0.text) })
        } catch {
            await transport.shutdown()
            throw error
        }
        return transport
    }

    private func warnOfWait(for names: [String]) {
        logger.warning(
            "this cluster has already been bootstrapped, and this member's data is gone; it waits until all founders run without their old data",
            metadata: [
                "waiting-for": "\(names.joined(separator: ", "))",
                "otherwise":
                    "give all a new --initial-cluster-token; to keep the old cluster, remove this member and add it again",
            ])
    }

    private func warnOfOtherClusters(in answers: [FoundingRules.Answer]) {
        let others = Set(answers.map(\.report.clusterID)).subtracting([cluster]).map { ClusterID($0).description }
        guard !others.isEmpty else { return }
        logger.warning(
            "some founders still run in another cluster; this member founds a new one, which they join once their data is gone",
            metadata: ["cluster": "\(ClusterID(cluster))", "other": "\(others.sorted().joined(separator: ", "))"])
    }
}

/// Answers queries with an empty list of members, and takes part in nothing.
private struct WaitingFounder: PeerTransportDelegate {
    let cluster: UInt64

    func answer(query: ClusterQuery) -> ClusterReport? { ClusterReport(clusterID: cluster, members: []) }
    func received(_ messages: [PeerMessage], from member: MemberID, load: Backlog.Load) {}
    func peerConnected(_ member: MemberID) {}
    func peerUnreachable(_ member: MemberID) {}
    func peerGone(_ member: MemberID) {}
    func beginSnapshot(_ message: Message, from member: MemberID) -> (any SnapshotSink)? { nil }
}
