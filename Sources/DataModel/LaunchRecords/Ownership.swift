/// The organisation that an assembly belongs to. It is written with the launch, and deleted with the assembly.
public struct Ownership: Record {
    /// The organisation of an assembly that has no such record.
    public static let standard = "default"

    public var organisation: String
    /// Set if the assembly is a trial copy.
    public var trial: TrialMark?

    public init(organisation: String) { self.organisation = organisation }

    /// Returns the assembly whose ``Keys/organisation(_:)`` this is; nil for any other key.
    public static func assembly(ofKey key: String) -> String? {
        if case .ownership(let name) = StoreKey(key) { name } else { nil }
    }
}
