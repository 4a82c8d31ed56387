import TOSCAModel

/// Finds the attributes that playbooks set without declaring them as outputs.
///
/// xOpera stores each entry of `set_stats` in the attribute of its name. The order of the steps depends on who writes
/// what, so the names are taken from the playbook's text before it runs.
struct SetStats {
    private let luggage: HostFiles
    /// The attributes that something reads.
    private var read: [Entity: Set<String>] = [:]
    private var namesByFile: [String: Set<String>] = [:]

    init(read unknowns: Set<Unknown>, _ luggage: HostFiles) {
        self.luggage = luggage
        for case .attribute(let attribute) in unknowns where attribute.capability == nil {
            read[attribute.entity, default: []].insert(attribute.name)
        }
    }

    /// Returns the attribute for each such entry of a duty's playbook.
    mutating func outputs(of duty: Duty) -> [String: AttributeReference] {
        guard duty.operation.isPlaybook, let wanted = read[duty.entity]?.subtracting(["state"]) else { return [:] }
        var outputs: [String: AttributeReference] = [:]
        for artifact in [duty.operation.implementation] + duty.operation.dependencies {
            let names = namesByFile[artifact.file] ?? Set(luggage.texts(of: artifact).values.flatMap(Self.names))
            namesByFile[artifact.file] = names
            for name in wanted where names.contains(name) && duty.operation.outputs[name] == nil {
                outputs[name] = AttributeReference(entity: duty.entity, name: name)
            }
        }
        return outputs
    }

    /// Returns the words before a `:` or `=` within the `set_stats` tasks of a file.
    private static func names(in text: String) -> [String] {
        var names: [String] = []
        var taskDepth: Int?
        for line in text.utf8.split(separator: UInt8(ascii: "\n")).map({ Substring($0) }) {
            let depth = line.utf8.prefix { " -".utf8.contains($0) }.count
            let start = line.drop(while: \.isWhitespace).first
            if start == nil || start == "#" { continue }
            if let outer = taskDepth, depth <= outer { taskDepth = nil }
            if taskDepth == nil, line.contains("set_stats") { taskDepth = depth }
            guard taskDepth != nil else { continue }
            for piece in line.split(omittingEmptySubsequences: false, whereSeparator: ":=".contains).dropLast() {
                if let word = piece.split(whereSeparator: " \t\"'{,".contains).last { names.append(String(word)) }
            }
        }
        return names
    }
}
