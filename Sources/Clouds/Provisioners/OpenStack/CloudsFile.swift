import CloudModel
import TextParsing
import Yams

/// The entries of clouds.yaml or secure.yaml. The fields of `auth` stand beside the others, and every value stays as it
/// was written, so a password such as 007 keeps its zeros.
struct CloudsFile {
    private(set) var entries: [String: [String: String]] = [:]
    /// Aliases can make a short file stand for a huge one.
    private var remainingFields = 100_000

    /// Reads the first file that exists, as openstacksdk does.
    /// - Parameter stem: `clouds` or `secure`.
    static func find(_ stem: String, namedBy variable: String, in variables: DriverSettings) throws(CloudError) -> Self
    {
        let own = variables["XDG_CONFIG_HOME"].map { ["\($0)/openstack"] } ?? []
        let folders = ["."] + own + ["~/.config/openstack", "/etc/xdg/openstack", "/etc/openstack"]
        let usual = folders.flatMap { folder in ["yaml", "yml", "json"].map { "\(folder)/\(stem).\($0)" } }
        for path in variables[variable].map({ [$0] }) ?? usual {
            if let text = try DriverSettings.text(ofFile: path, home: variables["HOME"], setting: "cloud") {
                return try CloudsFile(text, path: path)
            }
        }
        guard let path = variables[variable] else { return try CloudsFile("", path: "") }
        throw CloudError(.setting, "cloud", detail: "there is no file \(path)", advice: "correct \(variable)")
    }

    init(_ text: String, path: String) throws(CloudError) {
        func failure(_ detail: String) -> CloudError {
            CloudError(.setting, "cloud", detail: "\(path): \(detail)", advice: "correct that file")
        }
        let root: Node?
        do { root = try Parser(yaml: JSONText.asYAML(text), resolver: .basic, encoding: .utf8).singleRoot() } catch {
            // Yams's own description quotes the line, which may hold a password.
            switch error as? YamlError {
            case .scanner(_, let problem, let mark, _), .parser(_, let problem, let mark, _),
                .composer(_, let problem, let mark, _):
                throw failure("line \(mark.line): \(LookAlike.culprit(in: text, upTo: mark.line) ?? problem)")
            case .duplicatedKeysInMapping(let names, _): throw failure("\(names.joined(separator: ", ")) comes twice")
            default: throw failure("it is not YAML")
            }
        }
        guard let root else { return }
        guard root.mapping != nil else { throw failure("it must be a mapping that begins with clouds:") }
        for (name, node) in fields(of: fields(of: root)["clouds"]) {
            let outer = fields(of: node)
            var entry: [String: String] = [:]
            for (field, value) in outer.merging(fields(of: outer["auth"]), uniquingKeysWith: { $1 }) {
                entry[field.split(separator: "-").joined(separator: "_")] = Self.text(of: value)
            }
            if entry["region_name"] == nil, let first = outer["regions"]?.sequence?.first {
                entry["region_name"] = Self.text(of: fields(of: first)["name"] ?? first)
            }
            entries[name] = entry
        }
        guard remainingFields > 0 else { throw failure("it has too many fields") }
    }

    /// Returns a mapping's fields, with those that it merges by `<<`.
    private mutating func fields(of node: Node?, depth: Int = 0) -> [String: Node] {
        remainingFields -= depth > 16 ? 100_000 : 1
        guard let mapping = node?.mapping, remainingFields > 0 else { return [:] }
        remainingFields -= mapping.count
        var own: [String: Node] = [:]
        for (key, value) in mapping { own[key.scalar?.string ?? ""] = value }
        guard let merged = own.removeValue(forKey: "<<") else { return own }
        for source in merged.sequence.map({ Array($0) }) ?? [merged] {
            own.merge(fields(of: source, depth: depth + 1)) { first, _ in first }
        }
        return own
    }

    private static func text(of node: Node) -> String? {
        guard let scalar = node.scalar else { return nil }
        return scalar.style == .plain && ["", "~", "null"].contains(scalar.string) ? nil : scalar.string
    }
}
