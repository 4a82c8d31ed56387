import Autopilot
import Storage

extension StoreRoles {
    /// Finds out who removed the member. After self-repair it sets the data aside and returns a proxy's note.
    /// - Throws: `MemberError.removed` if it was a person.
    func leaveMembership(_ note: ClusterNote?) async throws -> ClusterNote {
        guard configuration.autopilot.isOn, var note, let id = note.memberInQuestion
        else { throw MemberError.removed }
        do {
            note.role = try await wasDismissed(id, note) ? .replaced : .removed
        } catch  where !Task.isCancelled {
            throw ConfigurationError(
                "this member was removed, and the cluster does not say whether a person or self-repair did it: \(error); "
                    + "start it again when the cluster answers")
        }
        try directory.save(note)
        guard note.role == .replaced else { throw MemberError.removed }
        return try setDataAside(note)
    }

    /// The saved note must say `replaced`, so that a restart finishes the move.
    func setDataAside(_ note: ClusterNote) throws -> ClusterNote {
        if let id = note.member {
            let place = try directory.setMemberAside(as: id.description)
            logger.warning(
                "self-repair has replaced this member; its data is set aside, and this gulpd goes on as a proxy",
                metadata: ["member": "\(id)", "data": "\(place)"])
        }
        let proxy = ClusterNote(role: .proxy, cluster: note.cluster, endpoints: note.endpoints)
        try directory.save(proxy)
        return proxy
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

    private func wasDismissed(_ id: HexID, _ note: ClusterNote) async throws -> Bool {
        try await withClient(of: note.endpoints) { try await RepairRecords($0).wasDismissed(id, from: note.cluster) }
    }
}
