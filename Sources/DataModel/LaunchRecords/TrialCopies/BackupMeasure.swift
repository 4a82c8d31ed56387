/// The regular files of a folder, and the sum of their lengths. The logs of known databases do not count.
public struct FolderSize: Record {
    public var files: Int64
    public var bytes: Int64
    /// In a trial copy, the reason why one of the restored databases could not be checked.
    public var unchecked: String?

    public init(files: Int64 = 0, bytes: Int64 = 0) {
        self.files = files
        self.bytes = bytes
    }
}

/// The sizes that an agent has counted, without restic, when it backed a volume up. A drill compares the restored files with them.
public struct BackupMeasure: Record {
    /// The ``BackupStatus/Snapshot/time`` of that backup.
    public var time: Timestamp
    /// The folder that restic has read: the smaller counts from before and after the upload.
    public var saved: FolderSize
    /// The volume itself, if a copy was read in its place.
    public var volume: FolderSize?
    /// The instance's data that no backup covers: its other volumes, and its image's `VOLUME`s. nil with a command `before`.
    public var unsaved: FolderSize?
    /// Whether all files are as they were at one moment; nil with a command `before`, and from release 0.5.
    public var isOneMoment: Bool?
    /// Names the files that are not, and the reason.
    public var caveat: String?

    public init(time: Timestamp, saved: FolderSize, volume: FolderSize? = nil, unsaved: FolderSize? = nil) {
        self.time = time
        self.saved = saved
        self.volume = volume
        self.unsaved = unsaved
    }
}
