import ComposeFile
import LaunchModel

/// Reports the effects of files of variables that a source lacks.
extension LoadedAssembly {
    /// Refuses an update that would drop the values of a missing file. Only a deployment keeps them.
    func requireValuesOfMissingFiles(after earlier: EarlierRevision, file: String) throws {
        guard !outside.inUse.missingFiles.isEmpty else { return }
        let kept = earlier.valuesToKeep()
        for path in outside.inUse.missingFiles {
            let lost = lostNames(of: path, after: earlier, kept: kept).sorted()
            guard !lost.isEmpty else { continue }
            let names = lost.prefix(5).joined(separator: ", ") + (lost.count > 5 ? " …" : "")
            throw SourceError(
                file: file,
                "\(file): there is no file \(path), and no setting replaces its \(names); "
                    + "create it, or run megam deploy, which keeps the last values")
        }
    }

    /// Returns the variables that the last revision had from a file, and that this reading lacks.
    private func lostNames(of path: String, after earlier: EarlierRevision, kept: KeptValues) -> Set<String> {
        guard let components = outside.lackingComponents[path] else {
            // The file of an included project only fills `${NAME}`.
            guard earlier.file?.compose?.files[path] != nil else { return [] }
            let present = Set(specification.givenInputs ?? []).union(outside.variables.keys)
            return Set(kept.variables.keys).intersection(specification.inputs.keys).subtracting(present)
        }
        var lost: Set<String> = []
        for name in components {
            guard let old = earlier.specification.component(name), let new = specification.component(name) else {
                continue
            }
            // Without the kept file, any variable may have come from this one.
            let lines: [String: String] = earlier.file == nil ? old.environment : kept.lines[path] ?? [:]
            lost.formUnion(lines.keys.filter { old.hasVariable($0) && !new.hasVariable($0) })
        }
        return lost
    }

    /// Warns of each required file that is missing. If the last revision lacked it too, a note is enough.
    mutating func reportMissingFiles(after earlier: EarlierRevision?) {
        let known = earlier?.file?.compose?.kept?.missingFiles ?? []
        for path in outside.inUse.missingFiles {
            let components = outside.lackingComponents[path]?.sorted() ?? []
            let verb = components.count == 1 ? "gets" : "get"
            // Say nothing if settings were made for this very file. That is usual for a repository, which does not hold such
            // files.
            if specification.settings?.variables?.contains(where: { $0.file == path }) == true { continue }
            var effect = "\(components.joined(separator: ", ")) \(verb) the settings instead"
            if components.isEmpty { effect = "the values on the cluster are used instead" }
            let text = "\(path) is missing; \(effect)"
            if known.contains(path) {
                settingNotes.append(SettingNote(.missingFile, components: components, text: text))
            } else {
                warnings.append(text)
            }
        }
    }

    /// Adds a note for each kept value that was made from a variable which a person changes now.
    ///
    /// Such a value is plain text, so a kept URL still has the old password.
    mutating func reportStaleValues(in step: SettingStep, after earlier: AssemblySpecification) {
        var users: [String: [String]] = [:]
        for (name, others) in outside.inUse.madeFrom ?? [:] {
            for other in others { users[other, default: []].append(name) }
        }
        let visible = Set(settingNotes.filter { $0.kind == .kept }.compactMap(\.name))
        let chosen = step.removed.union(specification.givenInputs ?? [])
        for name in chosen.sorted() where users[name] != nil {
            let kept = step.kept.value(of: name)
            let old = earlier.inputs[name] ?? kept
            let new = specification.inputs[name] ?? kept
            if old == new { continue }
            // Each variable is followed once, so that a long chain of lines costs little.
            var waiting = [name]
            var stale: Set<String> = []
            while let next = waiting.popLast() {
                let found = users.removeValue(forKey: next) ?? []
                stale.formUnion(found)
                waiting += found
            }
            for each in stale.intersection(visible).sorted() {
                let text =
                    "\(each) is kept as it was made from the earlier \(name); "
                    + "set \(each) too, or deploy with the file that has it"
                settingNotes.append(SettingNote(.stale, name: name, text: text))
            }
        }
    }
}
