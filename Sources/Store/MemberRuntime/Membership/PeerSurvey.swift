import MemberIdentity
import NIOCore
import Replica
import Synchronization
import Transport

/// Asks the peers who the cluster is while this member has no leader in reach. It learns new addresses that way, and
/// notices if this process runs on a copy of a member's directory.
///
/// Members send only on connections that they dial. So the process at a member's peer URLs is that member, and a copy
/// elsewhere gets no request that it could vote on.
package final class PeerSurvey: Sendable {
    private struct State {
        var suggested: [String] = []
        var isMoving = false
    }

    private let port: MemberPort
    private let transport: PeerTransport
    private let delegate: PeerDelegate
    private let roster: PeerRoster
    private let loop: any EventLoop
    private let state = Mutex(State())

    static let timeout = TimeAmount.seconds(1)
    /// A member that has moved gives its peers this many rounds, a second apart, to apply its new address.
    private static let mostMisplacedRounds = 5

    init(port: MemberPort, transport: PeerTransport, delegate: PeerDelegate, roster: PeerRoster, loop: any EventLoop) {
        self.port = port
        self.transport = transport
        self.delegate = delegate
        self.roster = roster
        self.loop = loop
    }

    /// Runs until its task is cancelled.
    /// - Throws: the reason why this process must not go on as the member.
    func run() async throws(MemberError) {
        delegate.roster.withLockedValue { $0 = roster }
        defer { delegate.roster.withLockedValue { $0 = nil } }
        var misplacedRounds = 0
        var own = OwnURLs(reached: listedURLs(of: port.memberID))
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            await followUpdatedPeers()
            if reachesLeader, !isMoving { try await checkUpdate(of: &own) }
            guard !reachesLeader, let urls = try await findWrongAddress(), !isMoving else {
                misplacedRounds = 0
                continue
            }
            misplacedRounds += 1
            if misplacedRounds == Self.mostMisplacedRounds {
                throw .misplaced(member: port.memberID.hexText, peerURLs: urls)
            }
        }
    }

    /// While this is set, the member does not end because the cluster expects it elsewhere.
    package var isMoving: Bool {
        get { state.withLock { $0.isMoving } }
        set { state.withLock { $0.isMoving = newValue } }
    }

    /// Further peer URLs to ask, for a member whose list is out of date.
    package var suggestedURLs: [String] {
        get { state.withLock { $0.suggested } }
        set { state.withLock { $0.suggested = newValue } }
    }

    /// The moves of other members that the list does not show yet.
    package var pendingMoves: [MemberID: MoveNotice] { roster.moves }

    package var reachesLeader: Bool {
        let leadership = port.status.leadership
        return leadership.isLeader || transport.statistics()[leadership.leader]?.isConnected == true
    }

    /// Whether a peer has sent a message to this process, which shows that it is dialled here.
    package var wasReached: Bool { transport.statistics().values.contains { $0.receivedBytes > 0 } }

    /// Whether one of the URLs leads to this process.
    package func leadsHere(_ urls: [String]) async -> Bool { await echo(urls).hasArrived }

    /// Returns the answers of this cluster's members.
    package func ask(_ urls: [String], move: MoveNotice? = nil) async -> [ClusterAnswer] {
        await ask(urls, from: port.memberID, move: move)
    }

    private func listedURLs(of id: MemberID) -> [String] { port.overview.members.first { $0.id == id }?.peerURLs ?? [] }

    /// Ends each connection to a former address as soon as its member answers at a listed one.
    private func followUpdatedPeers() async {
        for (id, link) in transport.statistics() where link.isAtFormerAddress {
            let answers = await ask(listedURLs(of: id))
            if answers.contains(where: { $0.respondent == id }) { transport.leaveFormerAddress(of: id) }
        }
    }

    private struct OwnURLs {
        /// The listed URLs that need no check.
        var reached: [String]
        var warnedOf: [String] = []
    }

    /// After a `member update` the peers stay connected here. So this process must notice by itself that the new URLs
    /// lead nowhere, or to another process with its id.
    private func checkUpdate(of own: inout OwnURLs) async throws(MemberError) {
        let listed = listedURLs(of: port.memberID)
        guard !listed.isEmpty, listed != own.reached else { return }
        if await leadsHere(listed) {
            own = OwnURLs(reached: listed)
            return
        }
        _ = try await findWrongAddress()
        guard listed != own.warnedOf, !Task.isCancelled else { return }
        own.warnedOf = listed
        delegate.logger.warning(
            "this member does not reach itself at its new peer URLs, and will be cut off when a connection breaks; move it there, or correct them by member update",
            metadata: ["member": "\(port.memberID.hexText)", "listed": "\(listed)"])
    }

    /// Asks the peers, and then the URLs at which they expect this member.
    /// - Returns: those URLs, if nothing suggests that they lead to this process.
    private func findWrongAddress() async throws(MemberError) -> [String]? {
        let id = port.memberID
        let others = port.overview.members.filter { $0.id != id }
        let answers = await ask(others.flatMap(\.peerURLs) + suggestedURLs).filter { $0.respondent != id }
        let reported = answers.flatMap(\.report.members)
        roster.addReported(reported)
        let expected = Set(reported.filter { $0.id == id }.flatMap(\.peerURLs)).sorted()
        if expected.isEmpty { return nil }

        let (hasArrived, respondents) = await echo(expected)
        if hasArrived { return nil }
        if respondents.contains(id) { throw .runsElsewhere(member: id.hexText, peerURLs: expected) }
        // Behind address translation a member may not reach itself, although the others do.
        let isAdvertised = port.configuration.initialAdvertisePeerURLs.contains { expected.contains($0.text) }
        return isAdvertised || wasReached ? nil : expected
    }

    private func echo(_ urls: [String]) async -> (hasArrived: Bool, respondents: [MemberID]) {
        let token = MemberID(.random(in: 1 ... .max))
        _ = delegate.echoes.withLockedValue { $0.insert(token) }
        let answers = await ask(urls, from: token, move: nil)
        return (delegate.echoes.withLockedValue { $0.remove(token) == nil }, answers.map(\.respondent))
    }

    private func ask(_ urls: [String], from asker: MemberID, move: MoveNotice?) async -> [ClusterAnswer] {
        let addresses = Array(Set(PeerAddress.usable(urls)))
        return await PeerTransport.survey(
            addresses, from: asker, move: move, timeout: Self.timeout, group: loop, options: transport.options
        )
        .filter { $0.report.clusterID == port.clusterID }
    }
}
