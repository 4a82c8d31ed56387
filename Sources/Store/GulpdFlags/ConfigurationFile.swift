import TextParsing
import Yams

extension Settings {
    /// Reads a configuration file in etcd's form: a YAML mapping whose keys are the names of flags or of ``FileSections``.
    ///
    /// A key without a value counts as absent. etcd ignores keys that it does not know; here they are refused, because
    /// a mistyped key could switch a protection off.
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
        try settings.read(mapping, under: "", path: path)
        return settings
    }

    /// - Parameter prefix: the keys of the enclosing sections, each followed by a dot.
    private mutating func read(_ mapping: Node.Mapping, under prefix: String, path: String) throws(ConfigurationError) {
        for (keyNode, value) in mapping {
            let key = prefix + (keyNode.string ?? "")
            if FileSections.names.contains(key) {
                if Self.isNull(value) { continue }
                guard let section = value.mapping else {
                    throw ConfigurationError("\(key) in \(path) must be a mapping")
                }
                try read(section, under: key + ".", path: path)
            } else if let reason = FileSections.idleKeys[key] {
                if Self.asksForSomething(value) { warnings.append("\(key) in \(path) changes nothing: \(reason)") }
            } else {
                try set(fileKey: key, flag: FileSections.flagNames[key] ?? key, value, path: path)
            }
        }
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
        // Only for the kind of token does it mean something: that none is issued.
        if text.isEmpty, name != "auth-token" { return }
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

    private static func asksForSomething(_ node: Node) -> Bool {
        guard let scalar = node.scalar else { return node.sequence?.isEmpty != true }
        return !isNull(node) && !["", "0", "false"].contains(flagText(scalar.string, .boolean))
    }

    private static func isNull(_ node: Node) -> Bool {
        guard let scalar = node.scalar else { return false }
        return scalar.style == .plain && ["", "~", "null", "Null", "NULL"].contains(scalar.string)
    }
}
