import LaunchRecords

/// The records of an assembly's hosts, as an agent passes them to a runner that the store does not let in.
public struct RelayedRecords: Record {
    /// The store's revision at the read.
    public var revision: Int64
    /// The JSON of each ``HostRecord``, and of each component's bindings.
    public var values: [String]

    /// A record outlasts a restart of its runner, so that peers do not unlink and link for nothing.
    public static let leaseTime = Duration.seconds(15)

    public init(revision: Int64, values: [String]) {
        self.revision = revision
        self.values = values
    }
}
