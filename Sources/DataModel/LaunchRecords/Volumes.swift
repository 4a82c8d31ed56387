/// A volume that exists on a node, whether an instance uses it or not. It outlasts its assembly, so a later launch of
/// the same name finds it.
public struct VolumeRecord: Record {
    /// `INSTANCE:VOLUME`.
    public struct ID: Hashable, Sendable, Comparable, CustomStringConvertible {
        public var instance: InstanceID
        public var name: String

        public init(_ instance: InstanceID, name: String) {
            self.instance = instance
            self.name = name
        }

        /// Parses `INSTANCE:VOLUME`; nil for any other text.
        public init?(_ text: some StringProtocol) {
            let parts = text.split(separator: ":", omittingEmptySubsequences: false)
            guard parts.count == 2, let instance = InstanceID(parts[0]), Names.complaint(about: String(parts[1])) == nil
            else { return nil }
            self.init(instance, name: String(parts[1]))
        }

        public var description: String { "\(instance):\(name)" }

        public static func < (a: Self, b: Self) -> Bool { (a.instance, a.name) < (b.instance, b.name) }
    }

    /// The volume from which a drain with data has copied this one.
    public struct Original: Record {
        public var node: String
        /// The original's token at the time of the copy. A different token means that it has been used since.
        public var token: Int64

        public init(node: String, token: Int64) {
            self.node = node
            self.token = token
        }
    }

    /// The restore, the import or the undoing that has last given the volume other content.
    public struct Filling: Record {
        /// Its ``VolumeSeed/id``.
        public var order: String
        /// The token of the assignment that has carried it out.
        public var token: Int64
        /// The name under which the former content is kept on this node; nil if none was displaced.
        public var displaced: String?
        /// The name under which the present content was kept until then.
        public var returned: String?
        /// The order that it has taken back.
        public var undoes: String?
        /// The time of the backup that was restored.
        public var backupTime: Timestamp?

        public init(order: String, token: Int64) {
            self.order = order
            self.token = token
        }
    }

    /// When it was created.
    public var since: Timestamp
    /// The token of the last assignment that used it. The highest token among an instance's volumes marks its newest
    /// data.
    public var token: Int64
    /// The instance of that assignment, if the volume is shared.
    public var user: InstanceID?
    /// Its disk use when it was last measured.
    public var bytes: Int64?
    /// The volume is missing from the node's disk. Its instance does not start until the volume is back or a person deletes it.
    public var isMissing: Bool?
    /// nil if its component has never had `backup` on this node.
    public var backups: BackupStatus?
    public var copyOf: Original?
    /// In a trial copy, the files that were restored into it, counted before any run.
    public var restored: FolderSize?
    public var filling: Filling?

    public init(since: Timestamp, token: Int64, bytes: Int64? = nil) {
        self.since = since
        self.token = token
        self.bytes = bytes
    }

    /// Whether the volume was opened by the assignment with this token or, if it is shared, by a later assignment.
    package func isOpened(under assigned: Int64) -> Bool { token == assigned || (user != nil && token > assigned) }

    /// The node that keeps its backups; nil for S3, and without backups.
    package var backupHolder: String? { backups.flatMap { BackupSpecification.holder(of: $0.repository) } }
}

/// A node's knowledge of the backups of one of its volumes. It stays in the store when the node is lost.
public struct BackupStatus: Record {
    /// One backup of the volume.
    public struct Snapshot: Record {
        /// The beginning of restic's id.
        public var id: String
        /// In whole seconds. The volumes of an instance that were backed up together share it.
        public var time: Timestamp
        /// The component's former name, if the snapshot is in the repository of that name.
        public var formerComponent: String?

        public init(id: String, time: Timestamp) {
            self.id = id
            self.time = time
        }
    }

    /// The step at which an attempt has failed.
    public struct Failure: Record, Error {
        /// `secrets`, `repository`, `before`, `upload`, `retention`, `verification` or `agent`.
        public var step: String
        /// The words of the program that failed, without the known secrets.
        public var detail: String

        public init(step: String, detail: String) {
            self.step = step
            self.detail = detail
        }

        static let checkStep = "verification"

        /// Whether the repository's integrity check has failed. Listing its snapshots successfully does not clear such a
        /// failure.
        package var isOfCheck: Bool { step == Self.checkStep }
    }

    /// The record lists no more than this many snapshots.
    public static let mostSnapshots = 200

    /// The ``BackupSpecification/to`` that it is about.
    public var repository: String
    /// The schedule counts from here until the first attempt.
    public var since: Timestamp
    /// The newest first.
    public var snapshots: [Snapshot] = []
    /// When the repository was last read; nil if it never was.
    public var listedAt: Timestamp?
    /// When the last attempt to back up began.
    public var attemptedAt: Timestamp?
    public var isRunning = false
    /// When the repository last passed its check.
    public var verifiedAt: Timestamp?
    /// nil if the last attempt has succeeded.
    public var failure: Failure?
    /// When a failed attempt is repeated; nil if the next due time is awaited.
    public var retryAt: Timestamp?
    /// The number of failures since the last due time.
    public var failures = 0
    /// The sizes at the newest backup; nil if an earlier release has made it.
    public var measure: BackupMeasure?
    /// The component whose repository was read; nil from release 0.5.
    public var saver: String?
    /// The failed reading or check of the repository. It stays until that step passes, and no snapshot counts meanwhile.
    public var doubt: Failure?
    /// The last time that snapshots have vanished from the repository.
    public var loss: BackupLoss?

    public init(repository: String, since: Timestamp) {
        self.repository = repository
        self.since = since
    }

    /// The snapshots that count as backups. All that judges a volume's safety goes by these.
    package var seenSnapshots: [Snapshot] { doubt == nil ? snapshots : [] }

    /// Why the last attempt has failed, or else why the backups do not count.
    package var trouble: Failure? { failure ?? doubt }

    /// The measure of the newest snapshot.
    package var newestMeasure: BackupMeasure? { measure?.time == snapshots.first?.time ? measure : nil }

    /// Returns the status with which another assignment begins. Another node may have made backups meanwhile, so the
    /// repository is read again.
    package func handedOver(at now: Timestamp) -> BackupStatus {
        var next = BackupStatus(repository: repository, since: now)
        (next.snapshots, next.measure, next.doubt, next.loss) = (snapshots, measure, doubt, loss)
        (next.saver, next.retryAt) = (saver, now)
        return next
    }

    /// Chooses the newest time at which all volumes were saved. A volume does not count before its first backup.
    package static func choose(among snapshots: [String: [Snapshot]], upTo limit: Timestamp?)
        -> (time: Timestamp, sources: [VolumeSeed.Source])?
    {
        for time in Set(snapshots.values.joined().map(\.time)).sorted(by: >) where time <= limit ?? time {
            let sources = snapshots.filter { $0.value.contains { $0.time <= time } }.sorted { $0.key < $1.key }
                .map { VolumeSeed.Source(volume: $0.key, snapshot: $0.value.first { $0.time == time }) }
            if sources.allSatisfy({ $0.snapshot != nil }) { return (time, sources) }
        }
        return nil
    }

    /// Returns the time to give a new backup. It is later than all in the repository, whatever a clock says or has said.
    package static func time(after snapshots: some Sequence<Snapshot>, at now: Timestamp) -> Timestamp {
        max(now, snapshots.map { Timestamp(milliseconds: $0.time.milliseconds + 1_000) }.max() ?? now)
    }
}

/// Says that backups have vanished which nothing of the cluster has deleted.
public struct BackupLoss: Record {
    /// The time of the newest one.
    public var newest: Timestamp
    public var noticedAt: Timestamp

    public init(newest: Timestamp, noticedAt: Timestamp) {
        self.newest = newest
        self.noticedAt = noticedAt
    }
}

/// The content with which an instance's volumes begin under a new assignment. Present content is kept under another name.
public struct VolumeSeed: Record {
    /// Says which backups a restore chooses among.
    public struct Newest: Record {
        /// nil for the newest of all.
        public var upTo: Timestamp?
        /// The volumes that must be of one backup.
        public var volumes: [String]

        public init(upTo: Timestamp?, volumes: [String]) {
            self.upTo = upTo
            self.volumes = volumes
        }
    }

    /// An order to a component to restore itself from its archive. All its instances get the same.
    public struct Replay: Record {
        /// The file in which an otherwise empty volume has the order.
        package static let file = "megam-restore"
        /// The file in which a volume that returns has the order to go on from its data.
        package static let undoFile = "megam-undo"
        /// A component declares this in its `env` if it heeds that file.
        package static let undoVariable = "RESTORE_UNDO"

        public var id: String
        /// nil for all that the archive has.
        public var upTo: Timestamp?

        public init(id: String, upTo: Timestamp?) {
            self.id = id
            self.upTo = upTo
        }

        /// The content of ``file``.
        package var text: String { "ID=\(id)\nTO=\(upTo?.description ?? "")\n" }
    }

    /// One volume's source: a backup, an import, another node, or the component's archive.
    public struct Source: Record {
        public var volume: String
        /// A ``BackupStatus/Snapshot`` in the repository of ``VolumeSeed/backup``.
        public var snapshot: BackupStatus.Snapshot?
        /// The id of an import that the node has unpacked.
        public var upload: String?
        /// The node that has the volume.
        public var node: String?
        /// The token of the volume on ``node``, if that is to be deleted afterwards.
        public var token: Int64?
        /// Set for a restore. The node then asks the repository for the newest backup, and ``snapshot`` is only the
        /// newest that the store knows, if it knows any.
        public var newest: Newest?
        /// For the snapshot of a shared volume, or for a trial copy: the instance that has saved it, and the place of its repository.
        public var saver: InstanceID?
        public var backup: BackupSpecification?
        public var replay: Replay?

        public init(volume: String, snapshot: BackupStatus.Snapshot? = nil, upload: String? = nil, node: String? = nil)
        {
            self.volume = volume
            self.snapshot = snapshot
            self.upload = upload
            self.node = node
        }
    }

    /// Names the order; nil from release 0.5.
    public var id: String?
    /// The ``id`` of an order. The volumes that it has filled get their former content back, and all others stay as they are.
    public var undoes: String?
    /// To undo a point-in-time restore: a volume with a later token has the restored data, also if it was copied there since.
    public var undoesAfter: Int64?
    /// Empty if a person has called off an earlier seed.
    public var sources: [Source]
    public var backup: BackupSpecification?
    /// See ``MoveOrder/groupSince``. A shared volume whose token is later than this revision has been filled already.
    public var groupSince: Int64?
    /// In a trial copy, the disk space that the instance's data takes.
    public var neededBytes: Int64?

    public init(_ sources: [Source], backup: BackupSpecification? = nil) {
        self.sources = sources
        self.backup = backup
    }

    /// Set if the component fills the volumes itself, from its archive.
    package var replay: Replay? { sources.first?.replay }
}
