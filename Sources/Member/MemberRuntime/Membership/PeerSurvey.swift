import Discovery
import NIOCore
import Replica
import Transport

/// Asks the peers who the cluster is while this member has no leader in reach. It learns new addresses that way, and
/// notices if this process runs on a copy of a member's directory.
///
/// Members send only on connections that they dial. So the process at a member's peer URLs is that member, and a copy
/// elsewhere gets no request that it could vote on.
struct PeerSurvey: Sendable {
    let port: MemberPort
    let transport: PeerTransport
    let delegate: PeerDelegate
    let roster: PeerRoster
    let loop: any EventLoop

    static let timeout = TimeAmount.seconds(1)
    /// A member that has moved gives its peers this many rounds, a second apart, to apply its new address.
    private static let mostMisplacedRounds = 5

    /// Runs until its task is cancelled.
    /// - Throws: the reason why this process must not go on as the member.
    func run() async throws(MemberError) {
        var misplacedRounds = 0
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            guard !reachesLeader, let urls = try await findWrongAddress() else {
                misplacedRounds = 0
                continue
            }
            misplacedRounds += 1
            if misplacedRounds == Self.mostMisplacedRounds {
                throw .misplaced(member: port.memberID.hexText, peerURLs: urls)
            }
        }
    }

    private var reachesLeader: Bool {
        let leadership = port.status.leadership
        return leadership.isLeader || transport.statistics()[leadership.leader]?.isConnected == true
    }

    /// Asks the peers, and then the URLs at which they expect this member.
    /// - Returns: those URLs, if nothing suggests that they lead to this process.
    private func findWrongAddress() async throws(MemberError) -> [String]? {
        let id = port.memberID
        let others = port.overview.members.filter { $0.id != id }
        let reported = await ask(others.flatMap(\.peerURLs), from: id).flatMap(\.report.members)
        roster.addReported(reported)
        let expected = Set(reported.filter { $0.id == id }.flatMap(\.peerURLs)).sorted()
        if expected.isEmpty { return nil }

        let token = MemberID(.random(in: 1 ... .max))
        delegate.echo.withLockedValue { $0 = (token, false) }
        let answers = await ask(expected, from: token)
        if delegate.echo.withLockedValue({ $0.hasArrived }) { return nil }
        if answers.contains(where: { $0.respondent == id }) {
            throw .runsElsewhere(member: id.hexText, peerURLs: expected)
        }
        // Behind address translation a member may not reach itself, although the others do.
        let isAdvertised = port.configuration.initialAdvertisePeerURLs.contains { expected.contains($0.text) }
        let wasReached = transport.statistics().values.contains { $0.receivedBytes > 0 }
        return isAdvertised || wasReached ? nil : expected
    }

    private func ask(_ urls: [String], from asker: MemberID) async -> [ClusterAnswer] {
        await PeerTransport.survey(PeerAddress.usable(urls), from: asker, timeout: Self.timeout, group: loop)
            .filter { $0.report.clusterID == port.clusterID }
    }
}
