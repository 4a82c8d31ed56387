import Storage

import struct MemberIdentity.ClusterID
import struct MemberIdentity.MemberURL

extension StoreRoles {
    /// Sets the data of a removed member aside, and returns a proxy's note.
    /// - Throws: `MemberError.removed` if a person has removed the member and there is no agent that needs the store.
    func leaveMembership(_ note: ClusterNote?) async throws -> ClusterNote {
        guard var note else { throw MemberError.removed }
        // All voters that the note names may be gone by now. A proxy searches on by itself, so an agent need not wait.
        if note.endpoints.isEmpty || configuration.agent == nil,
            let found = await observation(note.cluster, endpoints: note.endpoints), !found.voterEndpoints.isEmpty
        {
            note.endpoints = found.voterEndpoints
        }
        if configuration.agent != nil {
            // Without its agent, the machine's instances would run on beside their replacements.
            note.formerMember = note.member
        } else {
            guard let id = note.memberInQuestion else { throw MemberError.removed }
            guard try await wasDismissedByNow(id, note) else {
                note.role = .removed
                try directory.save(note)
                throw MemberError.removed
            }
        }
        note.role = .replaced
        try directory.save(note)
        return try setDataAside(note)
    }

    private func wasDismissedByNow(_ id: HexID, _ note: ClusterNote) async throws -> Bool {
        do {
            return try await wasDismissed(id, note)
        } catch  where !Task.isCancelled {
            // Sockets in the file system are no way to serve as a proxy, and may be on other machines.
            let isOutOfReach = note.endpoints.allSatisfy { (try? MemberURL($0))?.scheme.isLocalSocket == true }
            guard configuration.autopilot.isOn, !isOutOfReach, !error.isRefusalOfAccess else {
                throw MemberError.removed
            }
            throw ConfigurationError(
                "this member was removed, and the cluster does not say whether a person or self-repair did it: \(error); "
                    + "start it again when the cluster answers")
        }
    }

    /// The saved note must say `replaced`, so that a restart finishes the move.
    func setDataAside(_ note: ClusterNote) throws -> ClusterNote {
        let place = try directory.setMemberAside(as: note.member?.description ?? "unknown")
        logger.warning(
            "this member was removed; its data is set aside, and this gulpd goes on as a proxy",
            metadata: ["member": "\(note.member?.description ?? "unknown")", "data": "\(place)"])
        var proxy = note
        proxy.role = .proxy
        proxy.member = nil
        try directory.save(proxy)
        return proxy
    }

    /// For a member that cannot start: if a person has removed it and added this machine again, sets its data aside
    /// and returns the note of a proxy, which then joins.
    func rejoining(_ note: ClusterNote?) async throws -> ClusterNote? {
        guard var note, let found = await observation(note.cluster, endpoints: note.endpoints),
            !found.members.contains(where: { $0.id.rawValue == note.member?.rawValue }),
            found.members.contains(where: { isInvitation(name: $0.name, peerURLs: $0.peerURLs) })
        else { return nil }
        note.role = .replaced
        note.endpoints = found.voterEndpoints
        try directory.save(note)
        return try setDataAside(note)
    }

    /// Sets the data of a member aside if its cluster has no quorum and a new `--join` names a restored one. That is
    /// how a former voter, on which nothing was restored, brings its agent to the new cluster.
    func leavingForRestore(_ note: ClusterNote) async throws -> ClusterNote? {
        guard note.role != .proxy, let id = note.member, joinText != note.join, let found = try await observeByJoin(),
            found.cluster != note.cluster, ClusterID(found.cluster.rawValue).isRestored, !found.voterEndpoints.isEmpty,
            await !mayHaveQuorum(id, note)
        else { return nil }
        try Task.checkCancellation()
        let place = try directory.setMemberAside(as: id.description)
        logger.warning(
            "--join names a restored cluster; this member's data is set aside, and this gulpd goes on as a proxy",
            metadata: ["cluster": "\(found.cluster)", "data": "\(place)"])
        let next = ClusterNote(
            role: .proxy, cluster: found.cluster, endpoints: found.voterEndpoints, supersededClusters: [note.cluster],
            join: joinText)
        try directory.save(next)
        return next
    }

    /// A cluster that refuses this machine's question runs, so its member's data must stay in place.
    private func mayHaveQuorum(_ id: HexID, _ note: ClusterNote) async -> Bool {
        do {
            _ = try await wasDismissed(id, note)
            return true
        } catch {
            return error.isRefusalOfAccess
        }
    }

    /// Notes a failure that is damage, so that the next start has the member rebuilt.
    func recordDamage(_ failure: any Error, of member: Member) {
        var note = ClusterNote(of: member)
        switch failure {
        case MemberError.olderCopy: note.role = .outdated
        case let error as StorageError where error.isDamage: note.role = .damaged
        default: return
        }
        // The failure itself is reported. Without the note, the next run meets it again.
        try? directory.save(note)
    }

    /// Returns the role in which a damaged member waits for its repair. Returns nil unless the others have a quorum,
    /// because only then do they hold every acknowledged write.
    func rebuilding(_ note: ClusterNote, damage: String) async -> Role? {
        guard configuration.autopilot.isOn, let id = note.memberInQuestion, (try? await wasDismissed(id, note)) != nil
        else { return nil }
        logger.error("the data is damaged; self-repair will rebuild this member", metadata: ["damage": "\(damage)"])
        return .proxy(note)
    }

    func wasDismissed(_ id: HexID, _ note: ClusterNote) async throws -> Bool {
        try await withClient(of: note.endpoints) { try await RepairRecords($0).wasDismissed(id, from: note.cluster) }
    }
}
