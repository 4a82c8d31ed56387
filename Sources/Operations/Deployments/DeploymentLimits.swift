/// The bounds of what deployments store, and of the work that they cause.
public enum DeploymentLimits {
    /// An order must fit into one transaction with its record, also when both are sealed.
    public static let orderBytes = 768 << 10
    public static let recordBytes = 16 << 10
    /// A record names this many of the values that its source lacks. The next attempt names the rest.
    public static let missingValues = 30

    /// A longer log keeps its first ``logHeadBytes`` and its end.
    public static let logBytes = 1 << 20
    public static let logHeadBytes = 128 << 10
    public static let logPieceBytes = 32 << 10
    public static let logLineBytes = 2 << 10

    /// The deployments that have not ended. A further one is refused.
    public static let openPerAssembly = 10
    public static let openPerOrganisation = 30

    /// The deployments that have ended. The oldest ones are deleted first.
    public static let keptPerAssembly = 20
    public static let keptPerOrganisation = 300
    /// Records and logs together. Above the cluster's limit, the organisation that stores the most loses its oldest.
    public static let bytesPerOrganisation = 32 << 20
    public static let bytesPerCluster = 128 << 20

    /// A deployment fails if its revision is not written this long after its start, or after that of its rehearsal.
    public static let buildMilliseconds: Int64 = 3 * 3_600_000
    /// A deployment stops waiting for its revision after this time. The engine works on.
    public static let rolloutMilliseconds: Int64 = 3 * 3_600_000
    public static let checkMilliseconds: Int64 = 120_000
}
