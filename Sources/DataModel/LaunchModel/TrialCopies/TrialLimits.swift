/// The bounds of trials.
public enum TrialLimits {
    /// The trials that work at a time, in one organisation and in the cluster. Only one of them is a weekly drill.
    public static let workingPerOrganisation = 2
    public static let working = 8
    /// The trials of one organisation that have not ended.
    public static let openPerOrganisation = 10
    /// The assemblies that one trial copies.
    public static let copies = 5

    /// How long a trial waits for other trials to end.
    public static let queuedMilliseconds: Int64 = 900_000
    /// The time from its start to its end. With the wait before it, it fits into a deployment's three hours.
    public static let workMilliseconds: Int64 = 2 * 3_600_000
    public static let commandMilliseconds: Int64 = 1_800_000
    /// How long the copies of `--keep` stay after the end.
    public static let keptMilliseconds: Int64 = 4 * 3_600_000
    /// How long the record stays after its copies are gone.
    public static let recordMilliseconds: Int64 = 3_600_000

    /// The defaults of a new cluster's drills: their interval, and the most data that one restores.
    public static let drillSeconds = 7 * 86_400
    public static let drillBytes: Int64 = 10 << 30
}
