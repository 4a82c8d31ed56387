import LaunchModel

/// Says where the files of a revision came from, and who has put them in place.
public struct Release: Codable, Hashable, Sendable {
    /// The revision that has brought or restored the files. Later ones may have changed counts or variables.
    public var revision: Int
    public var cause: RevisionNote.Cause
    /// nil for a launch by the first release.
    public var time: Timestamp?
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?
    /// nil for an upload.
    public var commit: GitCommit?
}

extension Assembly {
    /// The last revision at which every instance ran; nil while the launch has not come that far.
    package var liveRevision: Int? {
        guard let record, record.launch == launch else { return nil }
        // The first release wrote no settled revision, and had no updates.
        return record.settledRevision ?? (specification.revision == nil && record.state == .running ? 1 : nil)
    }

    /// Whether ``Inventory/liveRelease(of:)`` needs the earlier revisions.
    var needsHistoryForLiveRelease: Bool {
        guard let liveRevision, let note = specification.revision else { return false }
        return liveRevision != note.number || note.inheritsFiles || note.restores != nil
    }
}

extension Inventory {
    /// Returns the release that was last seen to run whole.
    public func liveRelease(of assembly: Assembly) -> Release? {
        assembly.liveRevision.map(history(of: assembly).release)
    }
}

extension LaunchStore {
    /// Reads the revisions that ``Inventory/liveRelease(of:)`` needs for some assemblies. Most need none.
    func inventory(revisionsFor assemblies: [Assembly]) async throws -> Inventory {
        let names: [String] = assemblies.filter(\.needsHistoryForLiveRelease).map(\.name)
        return names.isEmpty ? Inventory() : try await inventory(names.map { .prefix(Keys.revisions($0)) })
    }
}
