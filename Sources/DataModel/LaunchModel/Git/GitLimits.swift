/// The bounds of git sources, and of the work that they cause.
public enum GitLimits {
    public static let sourcesPerOrganisation = 200
    public static let usualPollSeconds = 30
    public static let pollSeconds = 2...3_600
    /// The size of a commit with its submodules and LFS files. The bytes also bound each download.
    public static let commitBytes = 512 << 20
    public static let commitEntries = 100_000
    /// The files of a commit that one assembly uses. They are read into memory.
    public static let usedBytes = 128 << 20
    /// The submodules of a commit at all levels together, and the most levels.
    public static let submodules = 50
    public static let submoduleDepth = 5
    public static let lfsFiles = 2_000
    /// The git URLs among the build contexts of one file.
    public static let contexts = 8
    /// The time for one look or one call of a forge, and for the whole fetch of a commit.
    public static let lookSeconds = 20
    public static let fetchSeconds = 600
    /// GitHub sends up to 25 MB.
    public static let hookBytes = 25 << 20
    public static let tokenBytes = 4 << 10
    /// The commit statuses and the pull requests that a ``GitStatus`` keeps track of.
    public static let reports = 50
    public static let pulls = 100
    /// How long a commit status is tried, and how long a removed source tries to tidy the forge.
    public static let reportMilliseconds: Int64 = 86_400_000
    public static let removalMilliseconds: Int64 = 60_000
}
