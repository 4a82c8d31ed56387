import Release

/// Reads a member's settings from all their sources, and checks them.
///
///     arguments ──── flags (Go's syntax) ──┐
///     GULPD_… ─────── environment ─────────┤ a flag wins over GULPD_…, GULPD_… over ETCD_…
///     ETCD_… ──────── environment ─────────┤
///                                          ├──▶ settings by flag name ──▶ MemberConfiguration
///     --config-file ─ YAML, etcd's keys ───┘ (when given, nothing else is looked at)
///
/// The flags, their defaults and their spelling are those of etcd 3.5 and 3.6, so that a unit file or a manifest written
/// for etcd starts a member here. One table lists them all (`Flag.all`). A flag that has no effect here is accepted, and
/// the log says why. A flag is refused only if ignoring it would be unsafe (docs/contributing/decisions/etcd.md).
///
/// Paths are bytes and stay what they are, in whatever encoding (``SystemText``).
///
/// `MemberConfiguration.resolve` is a pure function of its arguments: it reads no clock, no directory and no file but
/// by the closure it is given, and changes nothing. So every refusal comes before anything is touched.
public enum VersionText {
    /// This program's own version.
    public static let own = Release.version
    /// The etcd version whose interface is served; clients and tools decide by it.
    public static let etcd = "3.6.14"
    /// The etcd version of the cluster as a whole, as `/version` reports it.
    public static let cluster = "3.6.0"
    /// The same while the cluster has a member of release 0.1 or 0.2.
    public static let olderCluster = "3.5.0"
    /// The oldest etcd version that has the schema of a snapshot.
    public static let snapshot = "3.5.0"

    /// The output of `--version`.
    public static let report = "gulpd Version: \(own)\netcd Version: \(etcd)\n"
}

/// Why a member does not start: one line for the person who started it.
public struct ConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Names the setting, the mistake and the fix.
    public var message: String
    /// 2 when the command line could not be understood, 1 when it could but cannot be followed, as etcd exits.
    public var exitCode: Int32

    public init(_ message: String, exitCode: Int32 = 1) {
        self.message = message
        self.exitCode = exitCode
    }

    public var description: String { message }
}
