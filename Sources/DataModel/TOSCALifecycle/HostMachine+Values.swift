import TOSCAModel

/// Finds the values that scripts read, and stores the ones that they export.
extension HostMachine {
    private func find(_ source: Formula.Source, link: Journal.Link?) -> HostRecord.Value? {
        if source.key.hasPrefix(HostRecord.Key.filePrefix) {
            let path = source.key.dropFirst(HostRecord.Key.filePrefix.count)
            return .init(path.hasPrefix("/") ? String(path) : "\(directory)/\(path)")
        }
        if source.isOfLink, let own = link?.values[source.key] {
            return .init(own, isJSON: link?.typed?.contains(source.key) == true)
        }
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
            facts[name] = find(source, link: link)?.text
        }
        return facts
    }

    func inputs(of script: Script, link: Journal.Link?) throws(EvaluationError) -> [String: Term] {
        var inputs: [String: Term] = [:]
        for (name, formula) in script.inputs.sorted(by: { $0.key < $1.key }) {
            do { inputs[name] = try formula.value { find($0, link: link) } } catch {
                throw EvaluationError("input \(name): \(error)")
            }
            guard inputs[name] != nil else { throw EvaluationError("input \(name) is not known") }
        }
        return inputs
    }

    mutating func store(_ outputs: [String: String], typed: Set<String>) {
        for (key, text) in outputs {
            let others = plan.ends.flatMap { peers?.all(of: $0.otherHost) ?? [] }.map(\.values)
            let seen = (others + [journal.values]).compactMap { $0[key]?.version }.max() ?? 0
            journal.values[key] = HostRecord.Value(text, isJSON: typed.contains(key))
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
