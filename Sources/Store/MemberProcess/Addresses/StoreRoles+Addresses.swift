import EtcdClient
import HostPort
import Replica
import Transport
import Waiting

import struct EtcdClient.ClusterMember
import struct MemberIdentity.MemberURL

extension StoreRoles {
    /// Tells the cluster if this member has moved, and looks for the others whenever it reaches no leader.
    func followAddresses(as member: Member) async {
        guard let survey = member.survey else { return }
        await withTaskGroup { group in
            group.addTask { await keepLookingForPeers(of: member, survey) }
            group.addTask { try? await announceMove(of: member, survey) }
        }
    }

    private func keepLookingForPeers(of member: Member, _ survey: PeerSurvey) async {
        for await _ in Ticks(every: .seconds(2)) {
            guard !survey.reachesLeader else { continue }
            let others = member.overview.members.filter { $0.id != member.id }
            // A host name in a client URL may lead to a member whose peer URL has an address that it has left.
            var urls = others.flatMap { Self.urls($0.peerURLs, onHostsOf: $0.clientURLs) }
            urls += joinPeerURLs + Self.urls(advertisedPeerURLs, onHostsOf: joinPeerURLs)
            // The discovery service may take seconds to fail, so the URLs that are known already are suggested first.
            survey.suggestedURLs = Array(Set(urls + survey.suggestedURLs.prefix(64)))
            urls += await observation(atEndpoints: joinClientURLs)?.members.flatMap(\.peerURLs) ?? []
            urls +=
                (try? await ClusterSearch.peerURLs(moved: others.map(\.id.hexText), configuration, logger: logger))
                ?? []
            survey.suggestedURLs = urls
        }
    }

    private static func urls(_ peerURLs: [String], onHostsOf others: [String]) -> [String] {
        func network(_ texts: [String]) -> [MemberURL] {
            texts.compactMap { try? MemberURL($0) }.filter { !$0.scheme.isLocalSocket }
        }
        return network(others).flatMap { other in
            network(peerURLs).map { "\($0.scheme.rawValue)://\(HostAndPort(host: other.host, port: $0.port))" }
        }
    }

    private var advertisedPeerURLs: [String] { configuration.initialAdvertisePeerURLs.map(\.text) }

    /// Acts only at a start. Later the list may be ahead of the settings, as after `member update` before a move.
    private func announceMove(of member: Member, _ survey: PeerSurvey) async throws {
        func own() -> [String] { member.overview.members.first { $0.id == member.id }?.peerURLs ?? advertisedPeerURLs }
        // The log's last entries are applied after the start, and they may hold an earlier move.
        try await Task.sleep(for: .seconds(1))
        guard configuration.initialAdvertisePeerURLs != MemberConfiguration().initialAdvertisePeerURLs,
            Set(own()) != Set(advertisedPeerURLs)
        else { return }
        // `gulpctl secure` changes the schemes in the list itself.
        if configuration.trust != nil, Set(own().map(\.overTLS)) == Set(advertisedPeerURLs.map(\.overTLS)) { return }
        survey.isMoving = true
        defer { survey.isMoving = false }
        guard await !survey.leadsHere(own()), await survey.leadsHere(advertisedPeerURLs) else { return }
        logger.info(
            "this member has a new address, and reports it to the cluster",
            metadata: ["former": "\(own())", "new": "\(advertisedPeerURLs)"])

        var move = Move(
            notice: MoveNotice(clusterID: member.clusterID.rawValue, formerURLs: own(), newURLs: advertisedPeerURLs))
        try await poll(every: .milliseconds(500)) {
            // A member that others have moved here learns it from its log.
            if Set(own()) == Set(advertisedPeerURLs) { return true }
            return await !performNextStep(of: &move, member, survey)
        }
    }

    private struct Move {
        var notice: MoveNotice
        /// The peer URLs that other members have named.
        var heard: [String] = []
        var isNotedAtService = false
        /// The others do not let this machine change the list. It can then move only with the help of all voters.
        var isRefusedByOthers = false
        var lastObstacle: String?
    }

    /// Returns whether the move goes on.
    private func performNextStep(of move: inout Move, _ member: Member, _ survey: PeerSurvey) async -> Bool {
        let (planner, endpoints) = await plan(&move, member, survey)
        var obstacle: String?
        switch planner.nextStep() {
        case .finish, .giveUp: return false
        case .askToBeDialled: move.notice.asksToBeDialled = true
        case .update(let id, let peerURLs):
            do {
                _ = try await withClient(of: endpoints) {
                    try await $0.updateMember(id.rawValue, peerURLs: peerURLs, timeout: .seconds(5))
                }
                if id == member.id { return false }
            } catch  where error.isRefusalOfAccess {
                move.isRefusedByOthers = true
            } catch { obstacle = "\(error)" }
        case .wait(let ids):
            if !ids.isEmpty { await noteAtService(&move, of: member) }
            let names = member.overview.members.filter { ids.contains($0.id) }.map(\.name).joined(separator: ", ")
            if ids.contains(where: { planner.answers[$0] != nil }) {
                obstacle = "\(names) still reach this member at its former address, or run release 0.2"
            } else if !ids.isEmpty, move.isRefusedByOthers {
                obstacle =
                    "\(names) do not answer, and this machine's user may not change the members; start them, or run as "
                    + "root: gulpctl member update \(member.id.hexText) --peer-urls \(advertisedPeerURLs.joined(separator: ","))"
            } else if !ids.isEmpty {
                obstacle =
                    "no quorum is in reach, and \(names) do not answer; if they have moved too, name one member's new "
                    + "address on the other machines: gulp-join ADDRESS, or --join ADDRESS"
            }
        }
        if let obstacle, obstacle != move.lastObstacle, !Task.isCancelled {
            logger.warning("the move waits", metadata: ["reason": "\(obstacle)"])
            move.lastObstacle = obstacle
        }
        return true
    }

    private func noteAtService(_ move: inout Move, of member: Member) async {
        guard !move.isNotedAtService else { return }
        do {
            try await ClusterSearch.noteMove(
                of: member.id.hexText, to: advertisedPeerURLs, configuration, logger: logger)
            move.isNotedAtService = true
        } catch {
            guard move.lastObstacle == nil else { return }
            logger.warning("cannot leave the new address at the discovery service", metadata: ["reason": "\(error)"])
        }
    }

    /// Asks all peers that can be found. Also returns the client URLs through which the list can be changed.
    private func plan(_ move: inout Move, _ member: Member, _ survey: PeerSurvey) async -> (MovePlanner, [String]) {
        let others = member.overview.members.filter { $0.id != member.id }
        let pending = survey.pendingMoves.values
        let places = others.flatMap(\.peerURLs) + survey.suggestedURLs + move.heard + pending.flatMap(\.newURLs)
        let notice = move.notice
        async let askingPlainly = survey.ask(places)
        let told = await survey.ask(places, move: notice).filter { $0.respondent != member.id }
        let plain = await askingPlainly.filter { $0.respondent != member.id }
        move.heard = Array(Set((told + plain).flatMap(\.report.members).flatMap(\.peerURLs)))

        var planner = MovePlanner(
            id: member.id, formerURLs: notice.formerURLs, newURLs: notice.newURLs,
            otherVoters: others.filter { !$0.isLearner }.map(\.id))
        let reachesLeader = survey.reachesLeader
        var endpoints = reachesLeader ? [configuration.ownEndpoint] : []
        for answer in plain {
            guard let reply = told.first(where: { $0.respondent == answer.respondent }) else { continue }
            planner.answers[answer.respondent] = MovePlanner.Answer(
                listed: answer.entry(of: member.id)?.peerURLs ?? [],
                acceptsMove: Set(reply.entry(of: member.id)?.peerURLs ?? []) == Set(notice.newURLs))
            if !reachesLeader, !move.isRefusedByOthers {
                endpoints += answer.entry(of: answer.respondent)?.clientURLs ?? []
            }
        }
        var confirmed: [ClusterMember]?
        do { confirmed = try await withClient(of: endpoints) { try await $0.members(timeout: .seconds(2)) } } catch {
            if error.isRefusalOfAccess { move.isRefusedByOthers = true }
        }
        planner.confirmed = confirmed.map { list in
            Dictionary(list.map { (MemberID($0.id), $0.peerURLs) }) { first, _ in first }
        }
        planner.wasReached = survey.wasReached
        planner.hasAskedToBeDialled = notice.asksToBeDialled
        planner.isNeededByOthers = survey.pendingMoves.values.contains(where: \.asksToBeDialled)
        return (planner, endpoints)
    }
}

extension ClusterAnswer {
    fileprivate func entry(of id: MemberID) -> ClusterReport.Member? { report.members.first { $0.id == id } }
}
