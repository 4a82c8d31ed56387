import TOSCAModel

/// Finds the values that scripts read, and stores the ones that they export.
extension HostMachine {
    private func find(_ source: Formula.Source, link: Journal.Link?) -> String? {
        if source.key.hasPrefix(HostRecord.Key.filePrefix) {
            let path = source.key.dropFirst(HostRecord.Key.filePrefix.count)
            return path.hasPrefix("/") ? String(path) : "\(directory)/\(path)"
        }
        if source.isOfLink, let own = link?.values[source.key] { return own }
        return source.latest { host in
            if host == identity.instance.component { return record.values }
            return host == link?.end.otherHost ? link?.peer.values : journal.chosen[host]?.values
        }
    }

    /// Names a value that the script must wait for.
    func missingValue(for script: Script, link: Journal.Link? = nil) -> String? {
        script.inputs.values.flatMap(\.sources).filter { $0.value.initial == nil && find($0.value, link: link) == nil }
            .map(\.key).min()
    }

    /// Returns the followed values that the script reads.
    func facts(of script: Script, link: Journal.Link? = nil) -> [String: String] {
        var facts: [String: String] = [:]
        for (name, source) in script.inputs.values.flatMap(\.sources) where source.isFollowed {
            facts[name] = find(source, link: link)
        }
        return facts
    }

    func variables(of script: Script, link: Journal.Link?) throws(EvaluationError) -> [String: String] {
        var variables: [String: String] = [:]
        for (name, formula) in script.inputs.sorted(by: { $0.key < $1.key }) {
            do { variables[name] = try formula.text { find($0, link: link) } } catch {
                throw EvaluationError("input \(name): \(error)")
            }
            guard variables[name] != nil else { throw EvaluationError("input \(name) is not known") }
        }
        return variables
    }

    mutating func store(_ outputs: [String: String]) {
        for (key, text) in outputs {
            let others = plan.ends.flatMap { peers?.all(of: $0.otherHost) ?? [] }.map(\.values)
            let seen = (others + [journal.values]).compactMap { $0[key]?.version }.max() ?? 0
            journal.values[key] = HostRecord.Value(text)
            journal.values[key]?.version = min(seen, .max - 1) + 1
        }
    }
}

extension HostRecord {
    /// The part that a journal keeps.
    var withoutProgress: HostRecord {
        var kept = self
        (kept.passed, kept.withdrawn, kept.links, kept.isReady) = ([], [], [:], false)
        return kept
    }
}
