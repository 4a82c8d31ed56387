import LaunchModel

/// Finds secret inputs in the fields of a specification that cannot keep them secret.
///
/// A host name, a volume's name or a backup's place becomes part of keys and of records that are not sealed. A field counts
/// as such unless it is listed here, so a new one is safe before anybody has thought about it.
package enum SecretPlaces {
    /// A secret input in such a field.
    package struct Exposure: Hashable, Sendable {
        package let input: String
        package let field: String
        fileprivate let value: String
    }

    /// The fields whose values stay in sealed records and on the instance's node, by their paths in the JSON.
    private static let sealed: Set<String> = Set(
        ["inputs", "givenInputs", "declaredSecrets", "revision", "outputs", "workflows"]
            + [
                "command", "arguments", "workingDirectory", "scriptInputs", "backup.before", "health.command",
                "health.path", "health.host", "container.image", "container.imageBuild.args", "container.mounts.path",
                "container.mounts.file", "volumes.path", "primary.check.command", "primary.check.path",
                "primary.check.host", "primary.handOver", "container.options.postStart.command",
                "container.options.preStop.command", "container.imageBuild.inline",
            ].map { "components.\($0)" })
    /// The maps whose values may hold a secret, as the fields in `sealed` may. Their keys may not, because the API's answers
    /// do not redact keys.
    private static let sealedValues: Set = [
        "components.environment", "components.health.headers", "components.primary.check.headers",
        "components.offer.environment", "components.container.options.postStart.environment",
        "components.container.options.preStop.environment", "components.container.imageBuild.secretTexts",
    ]
    /// A shorter value would be found by chance, as `main` or `http` would.
    private static let shortest = 8

    /// Inputs are substituted already, so a secret is found by its value.
    ///
    /// - Parameter file: the file itself. A value that is written there, as in `image: postgres`, has not come from an input.
    package static func exposures(in specification: AssemblySpecification, file: [UInt8]) -> [Exposure] {
        let written = folded(file)
        var secrets: [(input: String, value: String, pattern: [UInt8])] = []
        for (input, given) in specification.inputs.sorted(by: { $0.key < $1.key }) {
            for value in SecretInputs.values(among: [input: given], declared: specification.declaredSecrets).sorted() {
                let pattern = folded(value.utf8)
                if pattern.count >= shortest, !has(written, pattern) { secrets.append((input, value, pattern)) }
            }
        }
        guard !secrets.isEmpty, let tree = try? JSONTree(json: specification.json) else { return [] }
        var found: [Exposure] = []
        forEachOpenText(in: tree, at: "", named: []) { text, field in
            let text = folded(text.utf8)
            found += secrets.filter { has(text, $0.pattern) }.map {
                Exposure(input: $0.input, field: field.joined(separator: "."), value: $0.value)
            }
        }
        return found
    }

    /// - Parameter field: the path for people. It has the component's name.
    private static func forEachOpenText(
        in tree: JSONTree, at path: String, named field: [String], _ visit: (String, [String]) -> Void
    ) {
        switch tree {
        case _ where sealed.contains(path): return
        case .text(let text): visit(text, field)
        case .array(let elements):
            for element in elements { forEachOpenText(in: element, at: path, named: field, visit) }
        case .object(let fields):
            var field = field
            if path == "components", case .text(let name)? = fields["name"] { field.append(name) }
            for (key, value) in fields.sorted(by: { $0.key < $1.key }) {
                if sealedValues.contains(path) || path == "components.requirements.labels" { visit(key, field) }
                guard !sealedValues.contains(path) else { continue }
                let inner = path.isEmpty ? key : "\(path).\(key)"
                forEachOpenText(in: value, at: inner, named: key == "container" ? field : field + [key], visit)
            }
        default: return
        }
    }

    /// Host names are stored in lower case.
    private static func folded(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        bytes.map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 }
    }

    private static func has(_ text: [UInt8], _ pattern: [UInt8]) -> Bool {
        text.count >= pattern.count && text[...].pieces(between: pattern).count > 1
    }
}
