/// Proves that the engine has launched an assembly as a copy, and so may delete it with its volumes.
///
/// It is a part of the ``Ownership``, which only a launch writes. So no update can add or drop it.
public struct TrialMark: Record {
    public var id: TrialID
    /// The assembly that was copied.
    public var original: String
    /// The only node on which the trial's instances run.
    public var node: String
    /// The first content of the volumes, by the name of the copy's instance; nil if all begin empty.
    public var seeds: [String: VolumeSeed]?
    /// The key of the preview that it is; nil for any other copy. Only a preview has routes.
    public var preview: String?

    public init(id: TrialID, original: String, node: String, seeds: [String: VolumeSeed]? = nil) {
        self.id = id
        self.original = original
        self.node = node
        self.seeds = seeds
    }
}
