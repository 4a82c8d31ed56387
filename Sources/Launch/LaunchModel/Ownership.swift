/// The organisation that an assembly belongs to. It is written with the launch, and deleted with the assembly.
///
/// Its key is no ``ParsedKey``, because that enum is released and gets no more cases.
public struct Ownership: Record {
    /// The organisation of an assembly that has no such record.
    public static let standard = "default"

    public var organisation: String

    public init(organisation: String) { self.organisation = organisation }

    /// Returns the assembly whose ``Keys/organisation(_:)`` this is; nil for any other key.
    public static func assembly(ofKey key: String) -> String? {
        let name = String(key.dropFirst(Keys.assemblies.count).prefix { $0 != "/" })
        return key == Keys.organisation(name) ? name : nil
    }
}
