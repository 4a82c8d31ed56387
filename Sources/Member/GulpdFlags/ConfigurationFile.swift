import GoValues
import TextFile
import Yams

extension Settings {
    /// Reads a configuration file in etcd's form: a YAML mapping whose keys are the names of flags, and two mappings
    /// for TLS, `client-transport-security` and `peer-transport-security`, whose keys are the flags' without prefix.
    ///
    /// A key without a value is as good as not there. etcd passes over keys it does not know; here they are refused,
    /// because they are settings that somebody wanted.
    static func readFile(_ bytes: [UInt8], path: String) throws(ConfigurationError) -> Settings {
        let text: String
        do { text = JSONText.asYAML(try TextFile.decode(bytes)) } catch {
            throw ConfigurationError("configuration file \(path), \(error)")
        }
        let root: Node?
        do {
            root = try Yams.compose(yaml: text)
        } catch {
            throw notYAML(text, error, path: path)
        }
        var settings = Settings()
        guard let root, !isNull(root) else { return settings }
        guard let mapping = root.mapping else {
            throw ConfigurationError("configuration file \(path) must be a mapping of settings, as in \"name: m1\"")
        }
        for (keyNode, value) in mapping {
            let key = keyNode.string ?? ""
            let prefix = ["client-transport-security": "", "peer-transport-security": "peer-"][key]
            guard let prefix else {
                try settings.set(fileKey: key, flag: key, value, path: path)
                continue
            }
            if isNull(value) { continue }
            guard let section = value.mapping else {
                throw ConfigurationError("\(key) in \(path) must be a mapping")
            }
            for (nestedNode, value) in section {
                let nested = nestedNode.string ?? ""
                try settings.set(fileKey: "\(key).\(nested)", flag: prefix + nested, value, path: path)
            }
        }
        return settings
    }

    private static func notYAML(_ text: String, _ error: any Error, path: String) -> ConfigurationError {
        var reason = "\(error)".split(separator: "\n").joined(separator: " ")
        switch error as? YamlError {
        case .scanner(_, _, let mark, _), .parser(_, _, let mark, _), .composer(_, _, let mark, _):
            if let culprit = LookAlike.culprit(in: text, upTo: mark.line) {
                reason = "\(mark.line):\(mark.column): \(culprit)"
            }
        default: break
        }
        return ConfigurationError("configuration file \(path) is not YAML: \(reason)")
    }

    private mutating func set(
        fileKey key: String, flag name: String, _ node: Node, path: String
    ) throws(ConfigurationError) {
        if name == "debug" { return try setDebug(node, path: path) }
        guard let flag = Flag.named(name), flag.kind != .ignored, name != "config-file", name != "version" else {
            throw ConfigurationError(
                "unknown setting \"\(key)\" in \(path); the keys are the flags' names, which gulpd --help lists")
        }
        if Self.isNull(node) { return }
        if let scalar = node.scalar, scalar.style == .plain,
            let complaint = LookAlike.complaint(aboutPlain: scalar.string)
        {
            throw ConfigurationError("\(key) in \(path): \(complaint)")
        }
        let texts = node.sequence.map { $0.map(\.scalar?.string) } ?? [node.scalar?.string]
        let text = texts.compactMap(\.self).joined(separator: ",")
        guard texts.allSatisfy({ $0 != nil }) else {
            throw ConfigurationError("\(key) in \(path) must be a plain value")
        }
        // An empty string in the file stands for "not set", as it does for etcd.
        if text.isEmpty { return }
        try set(flag, Self.flagText(text, flag.kind), from: .file(key: key, path: path))
    }

    /// The value as a flag has it.
    private static func flagText(_ text: String, _ kind: Flag.Kind) -> String {
        switch kind {
        // A bare number is in nanoseconds there.
        case .duration where text.allSatisfy(\.isNumber): text + "ns"
        // YAML 1.1 has more words for truth than Go's flags.
        case .boolean where ["yes", "on", "y"].contains(text.lowercased()): "true"
        case .boolean where ["no", "off", "n"].contains(text.lowercased()): "false"
        default: text
        }
    }

    /// etcd's sample files had this key until `log-level` took its place.
    private mutating func setDebug(_ node: Node, path: String) throws(ConfigurationError) {
        let text = Self.isNull(node) ? "" : Self.flagText(node.scalar?.string ?? "", .boolean)
        guard text.isEmpty || (try? GoSyntax.bool(text)) == false else {
            throw ConfigurationError("debug in \(path) is no setting any more; write log-level: debug")
        }
    }

    private static func isNull(_ node: Node) -> Bool {
        guard let scalar = node.scalar else { return false }
        return scalar.style == .plain && ["", "~", "null", "Null", "NULL"].contains(scalar.string)
    }
}
