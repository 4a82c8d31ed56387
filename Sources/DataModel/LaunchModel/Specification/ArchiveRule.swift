/// Says that a component makes its own backups, and restores itself from them. docs/reference/volumes.md has the contract.
public struct ArchiveRule: Record {
    /// The kinds of places for an archive.
    public enum Place: String, Codable, Sendable, CaseIterable {
        /// A folder of the cluster's bucket, which the agent leads to.
        case offsite
        /// A place that only the component knows.
        case elsewhere
        /// It has no archive, and wants none.
        case nowhere = "none"
    }

    /// nil if the file leaves it to the cluster, and that has given it no place.
    public var place: Place?
    /// The cluster has chosen ``place``; nil for false.
    public var isAutomatic: Bool?
    /// Another assembly of the organisation, whose folder in the cluster's bucket it may read.
    public var reads: String?

    public init(place: Place? = nil, reads: String? = nil) {
        self.place = place
        self.reads = reads
    }
}

extension ComponentSpecification {
    /// Whether it has an archive to be restored from.
    public var hasArchive: Bool { archive?.place == .offsite || archive?.place == .elsewhere }

    /// The field by which it keeps something in the cluster's bucket, if it does.
    package var fieldInBucket: String? {
        if archive?.place == .offsite { return "archive" }
        return backup?.isOffsite == true && backup?.isOptional != true ? "backup" : nil
    }

    func checkArchive() throws(SpecificationComplaint) {
        guard let archive else { return }
        try require(hasVolumes, "archive", "a restore fills volumes; add `volumes: [data]`")
        try require(!sharesVolumes, "archive", "does not go with a shared volume; remove one")
        try require(isJob != true && schedule == nil, "archive", "a job has no archive; remove it")
        try require(backup == nil, "archive", "does not go with `backup`, because a restore takes only one; remove one")
        try require(
            archive.reads.flatMap(Names.complaint(about:)) == nil, "archive.reads", "write the name of an assembly")
    }
}
