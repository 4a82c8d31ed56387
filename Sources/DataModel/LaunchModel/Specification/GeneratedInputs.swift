/// An input with `generate: true` has a placeholder as its default, so that a file can be checked without a cluster. A launch or
/// an update reads the file again with the values (docs/contributing/decisions/secrets.md).
public enum GeneratedInputs {
    /// A value has this many letters and digits.
    public static let length = 32

    /// Returns an input's placeholder. It has the shape of a value, so it passes the same checks.
    public static func placeholder(for name: String) -> String {
        let digits = String(name.stableHash, radix: 16)
        return "tobegenerated" + String(repeating: "0", count: length - 13 - digits.count) + digits
    }

    /// Returns a new value, which needs no escaping in a URL, a shell or SQL.
    package static func draw() -> String {
        let signs = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")
        return String((0..<length).compactMap { _ in signs.randomElement() })
    }
}

extension AssemblySpecification {
    /// The inputs that still have their placeholders, sorted.
    public var inputsToGenerate: [String] {
        inputs.filter { $0.value == GeneratedInputs.placeholder(for: $0.key) }.keys.sorted()
    }
}
