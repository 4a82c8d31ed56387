/// A value of `env` that the agent completes at each start, such as `postgres://app:${secrets.PW}@${db.host}:${db.port}/app`.
///
/// The stored text has no escapes, so a secret input in it stays as it is and can be hidden by its value.
package struct EnvironmentTemplate: Hashable, Sendable {
    /// `${SOURCE.FIELD}`: a variable of the binding `SOURCE`, or with `secrets` one of the component's secrets.
    package struct Reference: Hashable, Sendable, CustomStringConvertible {
        package var source: String
        package var field: String

        /// The variable of a binding: `${db.port.admin}` is `DB_PORT_ADMIN`.
        package var variable: String { Names.variable("\(source)_\(field)") }
        package var description: String { "${\(source).\(field)}" }
    }

    /// The source that names the component's secrets, unless it binds a component of that name.
    package static let secrets = "secrets"

    /// The text before each reference, and after the last one.
    package private(set) var literals: [String] = []
    package private(set) var references: [Reference] = []

    package init(_ text: String) {
        let bytes = Array(text.utf8)
        var (start, index) = (0, 0)
        while index < bytes.count {
            guard let (reference, end) = Self.reference(in: bytes, at: index) else {
                index += 1
                continue
            }
            literals.append(String(decoding: bytes[start..<index], as: UTF8.self))
            references.append(reference)
            (start, index) = (end, end)
        }
        literals.append(String(decoding: bytes[start...], as: UTF8.self))
    }

    /// Returns the text with each reference replaced. A value is not searched for references again.
    package func expanded<Failure>(_ value: (Reference) throws(Failure) -> String) throws(Failure) -> String {
        var text = literals[0]
        for (reference, literal) in zip(references, literals.dropFirst()) { text += try value(reference) + literal }
        return text
    }

    /// Returns the value of a reference. An IPv6 address gets brackets where a port follows.
    package func bracketed(_ value: String, at reference: Reference) -> String {
        guard reference.variable.hasSuffix("_HOST"), value.contains(":"),
            zip(references, literals.dropFirst()).contains(where: { $0 == reference && $1.hasPrefix(":") })
        else { return value }
        return "[\(value)]"
    }

    /// Returns the text with its references, and with the pieces between them changed.
    package func mappingLiterals(_ change: (String) -> String) -> String {
        zip(literals, references.map(\.description) + [""]).map { change($0) + $1 }.joined()
    }

    private static func reference(in bytes: [UInt8], at index: Int) -> (Reference, end: Int)? {
        guard bytes[index...].starts(with: "${".utf8) else { return nil }
        let name = bytes[(index + 2)...].prefix { byte in
            let character = Character(Unicode.Scalar(byte))
            return character.isASCII && (character.isLetter || character.isNumber || "._-".contains(character))
        }
        let parts = name.split(separator: UInt8(ascii: "."), maxSplits: 1, omittingEmptySubsequences: false)
        guard bytes[name.endIndex...].first == UInt8(ascii: "}"), parts.count == 2, !parts.contains(where: \.isEmpty)
        else { return nil }
        let texts = parts.map { String(decoding: $0, as: UTF8.self) }
        return (Reference(source: texts[0], field: texts[1]), name.endIndex + 1)
    }
}

extension ComponentSpecification {
    /// Returns the name of the binding that a reference means. That of another assembly has dots, as in `${db.shop.host}`.
    package func binding(of reference: EnvironmentTemplate.Reference) -> String? {
        let path = "\(reference.source).\(reference.field)"
        return binds?.map(\.component).filter { path.hasPrefix($0 + ".") }.max { $0.count < $1.count }
    }

    /// Whether the component has the binding or the secret that a reference names.
    package func provides(_ reference: EnvironmentTemplate.Reference) -> Bool {
        if binding(of: reference) != nil { return true }
        return reference.source == EnvironmentTemplate.secrets
            && secrets?.contains { $0.variable == reference.field } == true
    }
}
