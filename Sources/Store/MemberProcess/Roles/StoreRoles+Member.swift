import Proxy
import Storage

extension StoreRoles {
    /// Serves until the member is removed or found corrupt, and returns the note by which it goes on as a proxy.
    func serve(as member: Member, beside formerProxy: ProxyServer?) async throws -> ClusterNote {
        onListening(false)
        let duties = Task { await performDuties(of: member) }
        let watchdog = Task { await ServiceNotice.feedWatchdog(while: member.isResponsive) }
        let addresses = Task { await followAddresses(as: member) }
        // This task does not wait for the member to be ready, because the member may need a new certificate first.
        let keeper = Task { await keepTrust(beside: member) }
        let end = await member.whenEnded()
        duties.cancel()
        for task in [watchdog, addresses, keeper] { task.cancel() }
        if case .failed(MemberError.quarantined) = end {
            // No thread is stuck, so this member can stop in order.
        } else if case .failed(let error) = end, !(error is CancellationError) {
            recordDamage(error, of: member)
            throw error
        }
        // The stop waits for the hand-over, which a cancelled task could not.
        await Task {
            await formerProxy?.stop()
            await member.stop()
        }.value
        let wasReady = await duties.value
        if case .failed(let error) = end, !(error is CancellationError) {
            return try await noteForRebuild(of: member, after: error)
        }
        try Task.checkCancellation()
        if !wasReady, let next = try await rejoining(note(of: member)) { return next }
        return try await leaveMembership(note(of: member))
    }

    /// Returns the note of the proxy as which a corrupt member waits for its rebuild.
    /// - Throws: `failure`, if self-repair is off or the others have no quorum.
    private func noteForRebuild(of member: Member, after failure: any Error) async throws -> ClusterNote {
        var note = note(of: member)
        note.role = .damaged
        try directory.save(note)
        guard await rebuilding(note, damage: "its hash differs from a quorum's") != nil else {
            try Task.checkCancellation()
            throw failure
        }
        return note
    }

    /// Returns false if the member has ended before it was ready.
    private func performDuties(of member: Member) async -> Bool {
        guard await member.whenReady() else { return false }
        await withTaskGroup { group in
            group.addTask { await keepNote(of: member) }
            announceReadiness(["member": "\(member.id.hexText)", "cluster": "\(member.clusterID)"])
            group.addTask { await followSecuring(as: member) }
            if configuration.discovery.source != nil { group.addTask { await keepDiscoveryInformed(by: member) } }
            if configuration.autopilot.isOn { group.addTask { await repairWhileLeading(member) } }
        }
        return true
    }

    private func keepNote(of member: Member) async {
        var saved = try? directory.loadNote()
        await keepDoing("write cluster.json", every: .seconds(1)) {
            let note = note(of: member)
            // A member that has always been alone has no other endpoints to save.
            guard note != saved, saved != nil || !note.endpoints.isEmpty else { return }
            try directory.save(note)
            saved = note
        }
    }

    private func note(of member: Member) -> ClusterNote {
        var note = ClusterNote(of: member)
        note.join = joinText
        return note
    }

    private func keepDiscoveryInformed(by member: Member) async {
        var announced: [String] = []
        await keepDoing("report the members to the discovery service", every: .seconds(2)) {
            let view = member.overview
            let voters = view.isLeader ? view.members.filter { !$0.isLearner } : []
            let peers = voters.flatMap(\.peerURLs)
            let clients = configuration.trust == nil ? [] : voters.flatMap(\.clientURLs)
            if peers + clients != announced {
                try await ClusterSearch.announce(
                    peerURLs: peers, clientURLs: clients, of: member.clusterID, configuration, logger: logger)
            }
            announced = peers + clients
        }
    }
}

extension ClusterNote {
    init(of member: Member) {
        self.init(
            role: .member, cluster: HexID(member.clusterID.rawValue), member: HexID(member.id.rawValue),
            endpoints: member.overview.members.filter { !$0.isLearner && $0.id != member.id }.flatMap(\.clientURLs),
            knownMembers: member.overview.members.map { HexID($0.id.rawValue) })
    }

    /// The note of a member that has not written one.
    init(of stored: MemberIdentity) {
        self.init(
            role: .member, cluster: HexID(stored.clusterID), member: HexID(stored.memberID.rawValue), endpoints: [])
    }
}
