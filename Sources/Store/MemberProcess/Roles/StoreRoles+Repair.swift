import Proxy

extension StoreRoles {
    func repairWhileLeading(_ member: Member) async {
        let metrics = RepairMetrics()
        member.addToMetrics { page, view in
            metrics.add(to: &page, voters: view.members.count { !$0.isLearner }, isLeader: view.isLeader)
        }
        try? await withClient(of: [configuration.ownEndpoint]) { client in
            let deadAfter = configuration.autopilot.deadAfter
            var runner = RepairRunner(client: client, deadAfter: deadAfter, metrics: metrics, logger: logger) {
                let view = member.overview
                guard view.isLeader else { return nil }
                // A sick voter counts as a dead one, although it may answer heartbeats.
                let silence = view.silence.map { id, silence in
                    (HexID(id.rawValue), max(silence, view.sickVoters[id]?.duration ?? .zero))
                }
                return RepairRunner.Leadership(
                    term: view.term, voters: view.members.filter { !$0.isLearner }.map { HexID($0.id.rawValue) },
                    revision: view.revisionWithRepairKeys, silence: Dictionary(uniqueKeysWithValues: silence))
            }
            await runner.run(as: HexID(member.id.rawValue), in: configuration.autopilot.zone)
        }
    }

    func offerToVote(_ note: ClusterNote, beside proxy: ProxyServer) async {
        guard configuration.autopilot.isOn else { return }
        let standby = Standby(
            name: configuration.name, zone: configuration.autopilot.zone,
            peerURLs: configuration.initialAdvertisePeerURLs.map(\.text), damagedMember: note.member)
        await keepDoing("offer this proxy to self-repair", every: .seconds(2)) {
            try await withClient(of: endpoints(beside: proxy, note)) { client in
                async let _ = lookForSecuringOrder(at: client)
                try await RepairRecords(client).offer(standby)
            }
        }
    }

    /// Returns the URLs at which a proxy's own clients ask the store.
    ///
    /// The proxy follows the members and spares them a connection. It passes on a machine's identity in a secure
    /// cluster, but no other certificate's name. So a machine with such a certificate asks the voters.
    func endpoints(beside proxy: ProxyServer, _ note: ClusterNote) async throws -> [String] {
        if startStage == .secure, !configuration.localEndpoints.isEmpty {
            return configuration.localEndpoints.map(\.url)
        }
        let own = configuration.localEndpoints.filter { !$0.usesTLS }
        if !own.isEmpty, clients.access.tls?.certificateFile == nil { return own.map(\.url) }
        let voters = try await proxy.view().members.filter { !$0.isLearner }.flatMap(\.clientURLs)
        return voters.isEmpty ? note.endpoints : voters
    }
}
