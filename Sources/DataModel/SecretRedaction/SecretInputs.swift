import Foundation
import LaunchModel

/// Finds the secret values among inputs.
public enum SecretInputs {
    /// These fields of a secret describe it, as in TOSCA's `Credential`, whose `token_type` is the word `password`.
    private static let describingFields: Set = ["user", "username", "protocol", "token_type", "type"]
    /// A URL's user of this length is a token, as in `https://TOKEN@github.com/`.
    private static let shortestToken = 20

    /// Whether an input is secret, or has a secret in its value.
    ///
    /// - Parameters:
    ///   - value: nil if the input has none yet.
    ///   - declared: the file's `secret`; nil if the file says nothing.
    public static func holdsSecret(_ name: String, value: String?, declared: Bool?) -> Bool {
        if let declared { return declared }
        return SecretNames.isSecret(name, value: value) || !values(in: value ?? "", named: name, declared: nil).isEmpty
    }

    /// Returns the values to hide: the secret inputs, their parts, and the passwords within other inputs.
    public static func values(among inputs: [String: String], declared: [String: Bool]? = nil) -> Set<String> {
        Set(inputs.flatMap { values(in: $0.value, named: $0.key, declared: declared?[$0.key]) })
    }

    /// Returns the values to hide for the revisions of one assembly.
    ///
    /// The newest revision corrects the older ones. It can hide all earlier values of an input, and reveal its own.
    public static func values(of revisions: [AssemblySpecification]) -> Set<String> {
        guard let newest = revisions.max(by: { $0.revisionNumber < $1.revisionNumber }) else { return [] }
        var found: Set<String> = []
        for revision in revisions {
            let corrections = (newest.declaredSecrets ?? [:]).filter { name, isSecret in
                isSecret || revision.inputs[name] == newest.inputs[name]
            }
            let declared = corrections.merging(revision.declaredSecrets ?? [:]) { correction, _ in correction }
            found.formUnion(values(among: revision.inputs, declared: declared))
        }
        return found
    }

    /// Returns those of an assembly's secrets that a component's node gets to see anyway; nil if there are none.
    public static func values(_ secrets: Set<String>, in component: ComponentSpecification) -> [String]? {
        if secrets.isEmpty { return nil }
        // Earlier releases packed the inputs of a template's scripts with its files, so the component does not show them.
        if component.runsLifecycle == true, component.scriptInputs == nil { return secrets.sorted() }
        let json = (component.json + (component.scriptInputs ?? []).flatMap(\.utf8))[...]
        let found = secrets.filter {
            json.pieces(between: Array(JSONTree.text($0).json.dropFirst().dropLast())).count > 1
        }
        return found.isEmpty ? nil : found.sorted()
    }

    private static func values(in value: String, named name: String, declared: Bool?) -> [String] {
        guard !value.isEmpty, declared != false else { return [] }
        let isSecret = declared ?? SecretNames.isSecret(name, value: value)
        let isStructured = value.first { !$0.isWhitespace }.map("{[".contains) ?? false
        guard isStructured, let tree = try? JSONTree(json: Array(value.utf8)) else {
            return (isSecret ? [value] : []) + passwords(in: value)
        }
        // An empty list or map has nothing to hide, and `[]` occurs in many texts.
        if tree == .array([]) || tree == .object([:]) { return [] }
        return (isSecret ? [value] : []) + parts(of: tree, isSecret: isSecret)
    }

    /// A template can pass any part of a list or map to a script, which may print it.
    private static func parts(of tree: JSONTree, isSecret: Bool) -> [String] {
        switch tree {
        case .text(let text): return (isSecret && !text.isEmpty ? [text] : []) + passwords(in: text)
        case .whole(let number):
            return isSecret && String(number).count >= SecretFilter.shortestEmbedded ? [String(number)] : []
        case .array(let elements): return elements.flatMap { parts(of: $0, isSecret: isSecret) }
        case .object(let fields):
            return fields.flatMap { key, field in
                let isInherited = isSecret && !describingFields.contains(key)
                return parts(of: field, isSecret: isInherited || SecretNames.isSecret(key, value: field.scalarText))
            }
        case .number, .truth, .null: return []
        }
    }

    /// Finds the passwords in URLs and connection strings, both as written and decoded.
    private static func passwords(in text: String) -> [String] {
        if text.contains("PRIVATE KEY-----") { return [text] }
        let found = (passwordsOfURLs(in: text) + passwordsOfSettings(in: text)).filter { !$0.isEmpty }
        // `SecretFilter` does not search within texts for a very short password, so the whole text counts as the secret
        // instead.
        return found.flatMap { password in
            password.utf8.count < SecretFilter.shortestEmbedded
                ? [text] : [password, password.removingPercentEncoding ?? password]
        }
    }

    /// Finds `PASSWORD` in `scheme://user:PASSWORD@host`.
    private static func passwordsOfURLs(in text: String) -> [String] {
        text.components(separatedBy: "://").dropFirst().compactMap { rest in
            let url = rest.prefix { !$0.isWhitespace }
            let authority = url.prefix { !"/?#".contains($0) }
            // An unescaped slash in a password cuts the authority short. If the text after the colon is no port number,
            // search the whole URL for the `@`.
            let afterColon = authority.drop { $0 != ":" }.dropFirst()
            let endsEarly = !authority.contains("@") && !authority.hasPrefix("[") && !afterColon.allSatisfy(\.isNumber)
            let searched = endsEarly ? url : authority
            guard let at = searched.lastIndex(of: "@") else { return nil }
            let login = searched[..<at]
            guard let colon = login.firstIndex(of: ":") else {
                return login.count >= shortestToken ? String(login) : nil
            }
            return String(login[colon...].dropFirst())
        }
    }

    /// Finds `PASSWORD` in `?password=PASSWORD&…`, `Pwd=PASSWORD;…` and `host=db password='PASSWORD'`.
    private static func passwordsOfSettings(in text: String) -> [String] {
        var found: [String] = []
        var rest = text.unicodeScalars[...]
        while let equals = rest.firstIndex(of: "=") {
            let name = rest[..<equals].reversed().prefix { $0.properties.isAlphabetic || $0 == "_" || $0 == "-" }
            rest = rest[equals...].dropFirst()
            let key = String(String.UnicodeScalarView(name.reversed()))
            guard SecretNames.isSecret(key, value: nil) else { continue }
            let quote = rest.first.flatMap { $0 == "'" || $0 == "\"" ? $0 : nil }
            let value =
                quote == nil
                ? rest.prefix { $0 != "&" && $0 != ";" && !$0.properties.isWhitespace }
                : rest.dropFirst().prefix { $0 != quote }
            rest = rest[value.endIndex...]
            if SecretNames.isSecret(key, value: String(value)) { found.append(String(value)) }
        }
        return found
    }
}

extension JSONTree {
    /// nil for a list or a map.
    fileprivate var scalarText: String? {
        switch self {
        case .text(let text): text
        case .array, .object: nil
        default: String(decoding: json, as: UTF8.self)
        }
    }
}
