import EtcdClient
import Proxy
import Trust

/// Lets each role take part in `gulpctl secure`. A cluster that never runs it pays one read for each offer of a proxy.
extension StoreRoles {
    private static let subject = "take part in gulpctl secure"

    /// A member sees the order in its own state.
    func followSecuring(as member: Member) async {
        guard startStage != .secure else { return }
        await keepDoing(Self.subject, every: .seconds(1)) {
            guard member.overview.hasSecuringOrder else { return }
            try await withClient(of: [configuration.ownEndpoint], participant(isMember: true).follow)
        }
    }

    /// An admitted proxy follows the order until the cluster is secure.
    func followSecuring(beside proxy: ProxyServer, _ note: ClusterNote) async {
        guard let trust = configuration.trust else { return }
        func isUnderWay() -> Bool { trust.stage < .secure }
        await keepDoing(Self.subject, every: .seconds(1), while: isUnderWay) {
            try await withClient(of: endpoints(beside: proxy, note), participant(isMember: false).follow)
        }
        // The command has left this machine out, so its ports are still open.
        if !Task.isCancelled, let startStage, startStage < .closed { restart() }
    }

    /// Checks once whether `gulpctl secure` has stored its order, and follows it if so. A proxy of an open cluster calls
    /// this whenever it offers itself to self-repair. The command ends all offers, so that each proxy offers itself again
    /// and finds the order.
    func lookForSecuringOrder(at client: EtcdClient) async {
        guard configuration.trust == nil else { return }
        var hasLooked = false
        func mustLook() -> Bool { !hasLooked }
        await keepDoing(Self.subject, every: .seconds(1), while: mustLook) {
            // A machine with a login may lack the right to read the order, and the command refuses such a cluster.
            do { try await participant(isMember: false).follow(at: client) } catch  where error.isRefusalOfAccess {}
            hasLooked = true
        }
    }

    /// Finds out whether the members have closed their ports while this machine was off. An admitted machine then catches up.
    /// - Throws: the advice for a machine that was not admitted.
    func checkWhetherSecuredMeanwhile(at urls: [String]) async throws {
        let endpoints = urls.endpoints(onlyTLS: true)
        if let trust = configuration.trust {
            guard startStage == .admitted else { return }
            let hosts = configuration.certifiedHosts
            _ = try? await AuthorityCalls.atAny(of: endpoints) { try await trust.renew(hosts: hosts, at: $0) }
            if trust.stage >= .closed { restart() }
            return
        }
        guard (try? await AuthorityCalls.atAny(of: endpoints) { _ in true }) == true else { return }
        throw ConfigurationError(
            "the cluster has become secure without this machine; run `gulp-join URL` here with a URL from "
                + "`gulpctl join-url`, which keeps its data")
    }

    private func participant(isMember: Bool) -> SecuringParticipant {
        SecuringParticipant(
            configuration: configuration, startStage: startStage, isMember: isMember, logger: logger, restart: restart)
    }
}
