import LaunchRecords

/// The head of a request. On the wire its JSON is followed by a zero byte and the payload.
package struct VolumeCall: Record {
    package enum Action: String, Codable, Sendable {
        /// Begins the export ``VolumeCall/name``.
        case export
        /// Returns the piece of the export at the offset; no bytes at the export's end.
        case read
        /// Adds the payload to the import ``VolumeCall/name``, which begins at the offset 0.
        case write
        /// Returns when the import is unpacked and on the disk.
        case finish
        /// Lets the node ``VolumeCall/name`` export the volume, until it is used here again.
        case lend
        /// Begins a backup of the instance, and returns the node's time in milliseconds as text.
        case backUp
        /// The same, and repairs the instance's repository with that backup.
        case repair
        /// Reads the instance's repository again, because a voter has seen that the bucket has lost files.
        case listBackups
        /// These four work on the file or folder ``VolumeCall/name`` of the instance's repository.
        case listFiles, readFile, writeFile, deleteFile
        /// Returns the password of the instance's repository in the cluster's bucket.
        case password
        /// Returns the stored secret ``VolumeCall/name``, which opens the instance's repository, to a ``VolumeCall/reader``.
        case secret
        /// Carries one piece of an instance's request to its archive in the cluster's bucket. The call with the last piece
        /// returns the answer.
        case archive
    }

    /// The most bytes of a payload.
    package static let pieceBytes = 1 << 20
    /// The most bytes of one read from the cluster's bucket. A pack of restic fits, and so costs one request.
    package static let longReadBytes = 24 << 20

    package var action: Action
    package var instance: InstanceID
    /// The owner of the repository; nil in an open cluster, and from release 0.3.
    package var organisation: String?
    /// Whether the repository is the one in the cluster's bucket, and not on the node's disk.
    package var isOffsite: Bool?
    /// The instance of a trial copy that restores from ``instance``'s repository. Such a call can only read.
    package var reader: InstanceID?
    package var volume: String?
    package var name = ""
    package var offset = 0
    /// The most bytes to read, or the whole size of the file that is written.
    package var length = pieceBytes

    package init(_ action: Action, _ instance: InstanceID, name: String = "") {
        self.action = action
        self.instance = instance
        self.name = name
    }

    package init(_ action: Action, _ volume: VolumeRecord.ID, name: String) {
        self.init(action, volume.instance, name: name)
        self.volume = volume.name
    }

    /// Returns a name for an export or an import that nobody can guess.
    package static func newID() -> String { String(UInt128.random(in: (1 << 127)...UInt128.max), radix: 16) }

    /// Whether a text may name an export or an import. It becomes part of a path.
    package static func isID(_ text: String) -> Bool { text.utf8.count >= 8 && Names.complaint(about: text) == nil }

    /// Splits a message, and checks its call. Returns nil if either is malformed.
    package static func parse(_ message: [UInt8]) -> (call: VolumeCall, payload: [UInt8])? {
        guard let (call, payload) = split(message: message, mostHeadBytes: 4_096),
            (0...1 << 56).contains(call.offset), (0...1 << 56).contains(call.length),
            [call.volume, call.organisation].allSatisfy({ Names.complaint(about: $0 ?? "none") == nil })
        else { return nil }
        return (call, payload)
    }
}
