import LaunchModel
import SecretRedaction

/// An entry of a file's `inputs`: either a default alone, or `{default: …, secret: …, generate: …, description: …}`.
struct InputDeclaration {
    var defaultValue: String?
    var isSecret: Bool?
    var description: String?
}

extension FileReader {
    func declaration(ofInput name: String, _ field: Field) throws(AssemblyFileError) -> InputDeclaration {
        if field.isNull { return InputDeclaration() }
        guard case .mapping = field.node else { return InputDeclaration(defaultValue: try literalText(field)) }
        let fields = try fields(
            of: field.node, path: field.path, known: ["default", "secret", "generate", "description"])
        func text(_ key: String) throws(AssemblyFileError) -> String? {
            guard let field = fields[key], !field.isNull else { return nil }
            return try literalText(field)
        }
        var declaration = try InputDeclaration(defaultValue: text("default"), description: text("description"))
        if let generate = fields["generate"], try flag(generate) == true {
            if let other = fields["default"] ?? fields["secret"].flatMap({ (try? flag($0)) == true ? nil : $0 }) {
                throw complaint(
                    at: other.mark, other.path, "does not go with `generate`, which makes a secret; remove one")
            }
            guard SecretID(assembly: "any", name: name) != nil else {
                throw complaint(at: field.mark, field.path, "is stored as a secret, and \(SecretID.nameRule)")
            }
            declaration.defaultValue = GeneratedInputs.placeholder(for: name)
            declaration.isSecret = true
        }
        guard let secret = fields["secret"] else { return declaration }
        // The message does not quote the value, because a person may have written the secret itself there.
        switch try literalText(secret).lowercased() {
        case "true", "yes": declaration.isSecret = true
        case "false", "no": declaration.isSecret = false
        default: throw complaint(at: secret.mark, secret.path, "must be true or false; a value goes under `default`")
        }
        return declaration
    }
}
