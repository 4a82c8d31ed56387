import AssemblyFile
import ComposeFile
import LaunchModel
import Operations
import SecretRedaction

extension SourceFile {
    /// Reads the file as the next revision of its assembly, with its settings and the inputs that were given earlier.
    ///
    /// - Parameters:
    ///   - reset: inputs that return to the file's default.
    ///   - earlier: nil if the assembly is not launched.
    ///   - isEdit: counts and policies that commands have set stay, unless this file differs there from the kept one.
    /// - Throws: ``SourceError`` or `OperationError`.
    public func load(
        name: String?, inputs: [String: String], resetting reset: [String], after earlier: EarlierRevision?,
        isEdit: Bool = false
    ) throws -> LoadedAssembly {
        try loadOrWait(name: name, after: earlier) { source, name in
            try source.loadRevision(name: name, inputs: inputs, resetting: reset, after: earlier, isEdit: isEdit)
        }
    }

    private func loadRevision(
        name: String?, inputs: [String: String], resetting reset: [String], after earlier: EarlierRevision?,
        isEdit: Bool
    ) throws -> LoadedAssembly {
        var kept = received?.compose?.kept ?? KeptValues()
        if settingOrder.deployment != nil { kept = isCompose ? earlier?.valuesToKeep() ?? KeptValues() : KeptValues() }
        var order = settingOrder
        if order.hasImports { order.settleImports(among: envFiles(name: name, after: earlier)) }
        let step = try SettingStep(
            order, inputs: inputs, reset: reset, after: earlier?.specification, kept: kept)
        var source = self
        source.received?.compose?.kept = step.kept
        do {
            let outline = try source.outline()
            let carried = try source.carriedInputs(of: step, outline: outline, after: earlier)
            source.settings = step.settings
            // A setting must not rename the assembly through a variable in its `name`.
            let name = step.settings.isEmpty ? name : name ?? earlier?.specification.name ?? outline.name
            var loaded = try source.load(name: name, inputs: carried.values)
            loaded.generated.reset = step.removed.union(reset)
            loaded.waitingSettings = settingOrder.waitingRecord
            loaded.settingNotes = try SettingReport(loaded, outline: outline).notes(about: step)
            if let earlier, settingOrder.deployment == nil, !isKept {
                try loaded.requireValuesOfMissingFiles(after: earlier, file: shownName)
            }
            loaded.reportMissingFiles(after: earlier)
            if let earlier { loaded.reportStaleValues(in: step, after: earlier.specification) }
            if isKept, let earlier, let file = earlier.file {
                try loaded.follow(file, of: earlier, isEdit: isEdit, warnings: carried.warnings)
            } else {
                loaded.warnings += carried.warnings
            }
            if let earlier, let deployment = settingOrder.deployment {
                // A kept file that cannot be read any more must not stop the deployment that replaces it.
                let written = earlier.file == nil ? nil : try? earlier.asWritten()
                loaded.keepCommands(in: earlier.specification, over: written ?? deployment.lastFromFile)
            }
            return loaded
        } catch let error as SourceError {
            var secrets = step.settings.secrets
            if let earlier, step.kept != KeptValues() {
                secrets.formUnion(SecretInputs.values(of: [earlier.specification]))
            }
            var hidden = error
            hidden.errors = try Redaction(secrets: secrets) { _ in true }.hide(in: error.errors)
            throw hidden
        }
    }

    /// Reads the file as a new assembly, with the settings that wait for it.
    public func load(name: String?, inputs: [String: String], waiting order: SettingOrder) throws -> LoadedAssembly {
        guard order.waiting.isEmpty else {
            var source = self
            source.settingOrder = order
            return try source.load(name: name, inputs: inputs, resetting: [], after: nil)
        }
        var loaded = try loadOrWait(name: name, after: nil) { try $0.load(name: $1, inputs: inputs) }
        loaded.waitingSettings = order.waitingRecord
        return loaded
    }

    /// Returns the paths of the services' `env_file`; none if the file cannot be read, which the reading will report.
    private func envFiles(name: String?, after earlier: EarlierRevision?) -> Set<String> {
        var source = self
        source.settings =
            earlier.map { SettingValues(of: $0.specification) } ?? SettingValues(waiting: settingOrder.waiting)
        guard isCompose, let compose = try? source.composeFile(name: name, inputs: [:]) else { return [] }
        return Set(compose.use.envFiles.values.joined())
    }

    /// Returns the inputs other than settings.
    private func carriedInputs(of step: SettingStep, outline: AssemblyOutline, after earlier: EarlierRevision?) throws
        -> CarriedInputs
    {
        let added = (earlier?.addedInputs ?? [:]).filter { outline.inputs[$0.key] == .some(nil) }
        var before = try earlier?.carrying(into: outline, from: self)
        for name in step.removed.union(step.settings.values.keys) { before?.inputs[name] = nil }
        return try CarriedInputs(
            given: step.inputs.merging(added) { given, _ in given }, reset: step.reset, outline: outline,
            earlier: before)
    }
}

extension LoadedAssembly {
    /// Completes the reading of a text among the files that are kept with the earlier revision.
    fileprivate mutating func follow(
        _ kept: KeptFile, of earlier: EarlierRevision, isEdit: Bool, warnings more: [String]
    )
        throws
    {
        basis = earlier.specification.revisionNumber
        if file?.text == kept.text {
            var same = kept
            same.compose?.kept = file?.compose?.kept
            file = same
            let generated = specification.inputsToGenerate
            // A line of `.env` may be made from a generated input, so it is compared as that input's value makes it.
            let known = earlier.specification.inputs.filter { generated.contains($0.key) }
            let inputs = (try? reading?.repeated(with: known))?.inputs ?? specification.inputs
            keepsBuilds =
                inputs.filter { !generated.contains($0.key) }
                != earlier.specification.inputs.filter { !generated.contains($0.key) }
        } else {
            warnings += more
        }
        if isEdit {
            let merged = try specification.keepingChanges(from: earlier.asWritten(), to: earlier.specification)
            keepsChanges = merged != specification
            specification = merged
        } else if let others = file?.otherFiles, !others.isEmpty {
            let names = others.prefix(5).joined(separator: ", ") + (others.count > 5 ? " …" : "")
            warnings.append("these files stay as they are: \(names); send an archive to change them")
        }
    }

    /// Keeps the counts and policies that commands have set. Such a count stays even if the new file changes it.
    ///
    /// - Parameter base: the current revision as its file had it.
    fileprivate mutating func keepCommands(in current: AssemblySpecification, over base: AssemblySpecification) {
        let file = specification
        specification.policies = file.keepingChanges(from: base, to: current).policies
        for (index, component) in file.components.enumerated() {
            let name = component.name
            guard let count = current.component(name)?.count, let written = base.component(name)?.count,
                count != written, count != component.count
            else { continue }
            specification.components[index].count = count
            let text =
                "\(name) keeps the count \(count) (megam scale); the file has \(component.count), "
                + "to which megam scale \(file.name) \(name)=\(component.count) or megam update FILE returns"
            settingNotes.append(SettingNote(.overridesCount, components: [name], text: text))
        }
        let differing = Set(file.policies ?? []).symmetricDifference(specification.policies ?? [])
        for name in Set(differing.map(\.name)).sorted() {
            let kept = specification.policies?.first { $0.name == name }
            let state = kept == nil ? "stays removed" : "stays as megam policy has set it"
            let text = "policy \(name) \(state); megam update FILE returns to the file's policies"
            let components = kept?.components.sorted() ?? []
            settingNotes.append(SettingNote(.overridesPolicy, name: name, components: components, text: text))
        }
        keepsChanges = specification != file
    }
}
