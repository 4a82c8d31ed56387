/// The values that were given, by flag name, with where each comes from. Defaults are not among them.
struct Settings {
    /// Where a value was found; it decides how an error speaks of it.
    enum Source: Equatable {
        case flag
        case variable(String)
        case file(key: String, path: String)

        /// Returns the flag's name as it is spelled in this source.
        func name(of flag: Flag) -> String {
            switch self {
            case .flag: "--\(flag.name)"
            case .variable(let variable): "\(variable) (--\(flag.name))"
            case .file(let key, let path): "\(key) in \(path)"
            }
        }
    }

    struct Value: Equatable {
        var text: String
        var source: Source
        /// The setting's name as the user wrote it, if that is another name than the flag's.
        var spelling: String?
    }

    private(set) var values: [String: Value] = [:]

    /// Lines for the log about settings that have no effect.
    var warnings: [String] = []

    subscript(name: String) -> Value? { values[name] }

    /// Returns a flag's name for a message, as the user wrote it.
    func spelling(_ name: String) -> String {
        guard let value = values[name], let flag = Flag.named(name) else { return "--\(name)" }
        return value.spelling ?? value.source.name(of: flag)
    }

    /// Adds the warning that a flag has no effect.
    mutating func ignore(_ name: String, because reason: String) {
        warnings.append("\(spelling(name)) changes nothing: \(reason)")
    }

    /// Returns the error for the given value of a flag.
    func refusal(of name: String, _ complaint: String) -> ConfigurationError {
        Self.invalid(name, values[name]?.text ?? "", values[name]?.source ?? .flag, complaint)
    }

    /// Stores a value that was given under another name.
    mutating func adopt(_ value: Value, as name: String) { values[name] = value }

    /// Stores the values of `experimental-` flags under the present names. If both are given, the present name wins,
    /// unless it is a variable and the other is a flag.
    mutating func adoptExperimentalNames() {
        for flag in Flag.current {
            guard let former = flag.experimentalForm, var value = values[former.name] else { continue }
            if let present = values[flag.name], present.source == .flag || value.source != .flag {
                ignore(former.name, because: "\(spelling(flag.name)) is also given")
                continue
            }
            if values[flag.name] != nil { ignore(flag.name, because: "\(spelling(former.name)) is also given") }
            value.spelling = spelling(former.name)
            values[flag.name] = value
        }
    }

    /// Takes a value unless it cannot be one of the flag.
    mutating func set(_ flag: Flag, _ text: String, from source: Source) throws(ConfigurationError) {
        if let complaint = flag.complaint(about: text) {
            throw Self.invalid(flag.name, text, source, complaint)
        }
        let earlier = flag.accumulates ? values[flag.name].map { $0.text + "," } : nil
        values[flag.name] = Value(text: (earlier ?? "") + text, source: source)
    }

    static func invalid(_ name: String, _ text: String, _ source: Source, _ complaint: String) -> ConfigurationError {
        switch source {
        case .flag:
            ConfigurationError("invalid value \"\(text)\" for flag -\(name): \(complaint)", exitCode: 2)
        case .variable(let variable):
            ConfigurationError("invalid value \"\(text)\" for \(variable): \(complaint)")
        case .file(let key, let path):
            ConfigurationError("invalid value \"\(text)\" for \(key) in \(path): \(complaint)")
        }
    }

    // MARK: Where settings come from

    /// Reads flags as Go does: `-name value`, `--name value`, `--name=value`; a boolean's value only after `=`.
    ///
    /// Flags end at `--` or at the first argument that is none; that argument is returned if there is one.
    mutating func readArguments(
        _ arguments: some Sequence<String>, of command: String = "gulpd", flagNamed: (String) -> Flag? = Flag.named
    ) throws(ConfigurationError) -> String? {
        var rest = Array(arguments)[...]
        while let argument = rest.popFirst() {
            if argument == "--" { return rest.first }
            guard argument.hasPrefix("-"), argument != "-" else { return argument }
            let body = argument.dropFirst(argument.hasPrefix("--") ? 2 : 1)
            let equals = body.firstIndex(of: "=")
            let name = String(body[..<(equals ?? body.endIndex)])
            guard !name.isEmpty, !name.hasPrefix("-") else {
                throw ConfigurationError("bad flag syntax: \(argument); write --flag=value", exitCode: 2)
            }
            if name == "help" || name == "h" {
                values["help"] = Value(text: "true", source: .flag)
                continue
            }
            guard let flag = flagNamed(name) else {
                throw ConfigurationError(
                    "flag provided but not defined: -\(name); \(command) --help lists the flags", exitCode: 2)
            }
            if let equals {
                try set(flag, String(body[body.index(after: equals)...]), from: .flag)
            } else if flag.kind == .boolean || flag.kind == .ignored {
                try set(flag, "true", from: .flag)
            } else if let value = rest.popFirst() {
                try set(flag, value, from: .flag)
            } else {
                throw ConfigurationError("flag needs an argument: -\(name)", exitCode: 2)
            }
        }
        return nil
    }

    /// Takes from the environment what no flag gave. An empty variable counts as none, as etcd has it.
    ///
    /// - Returns: the variables that look like settings and are none.
    mutating func readEnvironment(_ environment: [String: String]) throws(ConfigurationError) -> [String] {
        var known: Set<String> = []
        // The flag `version` is never read from the environment: it is no setting, and container images set ETCD_VERSION for
        // their own purposes.
        for flag in Flag.all {
            let variables = ["GULPD_", "ETCD_"].map { $0 + flag.variableSuffix }
            known.formUnion(variables)
            guard values[flag.name] == nil, flag.name != "version" else { continue }
            for variable in variables {
                guard let text = environment[variable], !text.isEmpty else { continue }
                try set(flag, text, from: .variable(variable))
                break
            }
        }
        return environment.keys.filter {
            ($0.hasPrefix("ETCD_") || $0.hasPrefix("GULPD_")) && !known.contains($0)
        }.sorted()
    }
}
