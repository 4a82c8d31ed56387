import LaunchModel

/// Values that an earlier deployment had from outside its compose file. They count where the next source lacks them.
public struct KeptValues: Record {
    /// The variables of the shell and of `.env`.
    public var variables: [String: String] = [:]
    /// The values of each `env_file`, by its path. A file that was seen has an entry, even an empty one.
    public var lines: [String: [String: String]] = [:]
    /// The content of each secret's file, by its path.
    public var secretFiles: [String: String] = [:]
    /// The variables and lines that were made from a secret, which their names may not show; sorted.
    public var secretNames: [String] = []
    /// The required files for which settings stood in, sorted. They may stay missing when the last setting is removed.
    public var missingFiles: [String] = []
    /// For each variable and line that was made from other variables, their names, sorted; nil for none.
    public var madeFrom: [String: [String]]?

    public init() {}

    /// Whether it has a variable or a line of this name.
    public func has(_ name: String) -> Bool { variables[name] != nil || lines.values.contains { $0[name] != nil } }

    /// Returns the value of the variable, or else of a line of this name.
    public func value(of name: String) -> String? {
        variables[name] ?? lines.sorted { $0.key < $1.key }.compactMap { $0.value[name] }.first
    }

    /// Records that a value names other variables. Only direct uses are stored, so that a long chain stays small.
    mutating func recordUse(of others: [String], by name: String) {
        let names = Set(others).subtracting([name])
        guard !names.isEmpty else { return }
        if madeFrom == nil { madeFrom = [:] }
        madeFrom?[name] = names.sorted()
    }

    /// Removes the variable and all lines of this name.
    public mutating func remove(_ name: String) {
        variables[name] = nil
        lines = lines.mapValues { $0.filter { $0.key != name } }
    }
}

/// A value that is not written in the compose file.
public struct OutsideValue: Sendable {
    public enum Source: Sendable { case shell, file, kept }

    public var value: String
    public var source: Source
    /// The file that has it, or had it; nil if that is not known.
    public var path: String?
}

/// All that one reading of a compose file has taken from outside that file.
public struct OutsideValues: Sendable {
    /// The values of the variables that the file uses, also where a setting hides them.
    public var variables: [String: OutsideValue] = [:]
    /// For each component, the variables that it has from an `env_file`.
    public var lines: [String: [String: OutsideValue]] = [:]
    /// The inputs that stand for secret lines and for secrets' files.
    public var madeInputs: Set<String> = []
    /// For each required file that is missing, the components that name it. An included project's file has none.
    public var lackingComponents: [String: Set<String>] = [:]
    /// The kept values that this reading has used. Another reading of the same file needs them too.
    public var inUse = KeptValues()
    /// The values to keep for the next deployment. Its ``KeptValues/secretNames`` has all that use other variables.
    public var toKeep = KeptValues()

    public init() {}
}
