import ComposeFile
import LaunchModel
import Operations
import SecretRedaction

extension EarlierRevision {
    /// Returns the values that this revision has from outside its compose file, for a source that may lack them.
    func valuesToKeep() -> KeptValues {
        if let file, file.compose == nil { return KeptValues() }
        var kept = KeptValues()
        let filter = SecretFilter(SecretInputs.values(of: [specification]))
        if let read = try? readOutsideValues() {
            kept = read
        } else {
            // Without the file, a default and a value of `.env` look the same.
            let settings = SettingValues(of: specification).values
            kept.variables = specification.inputs.filter { !$0.value.isEmpty && settings[$0.key] == nil }
            kept.secretNames = kept.variables.keys.filter { specification.declaredSecrets?[$0] == true }.sorted()
        }
        // A value that was made from a secret input must stay hidden, although that input is not used any more.
        let secretNames = kept.secretNames.filter { name in
            let values: [String?] = [kept.variables[name]] + kept.lines.values.map { $0[name] }
            return values.contains { value in
                guard let value, filter.hide(value) != value else { return false }
                return !SecretInputs.values(among: [name: value]).contains(value)
            }
        }
        kept.secretNames = secretNames
        return kept
    }

    private func readOutsideValues() throws -> KeptValues {
        let (source, inputs) = try openAgain()
        let first = try source.composeFile(name: specification.name, inputs: inputs)
        let outline = first.outline
        // A line may be made from a generated input, and must be kept with its value in place of the placeholder.
        let generated = specification.inputs.filter { name, _ in
            outline.inputs[name] == GeneratedInputs.placeholder(for: name)
        }
        if generated.isEmpty { return first.outside.toKeep }
        let all = inputs.merging(generated) { _, value in value }
        return try source.composeFile(name: specification.name, inputs: all).outside.toKeep
    }

    /// Changes the variables of a revision whose file is not kept, in its components.
    func changingSettingsWithoutFile(_ given: SettingOrder) throws -> LoadedAssembly {
        var order = given
        order.settleImports(among: [])
        let before = SettingValues(of: specification)
        if order.changes.unsetBackups?.isEmpty == false { _ = try requireFile() }
        let step = try SettingStep(order, inputs: [:], reset: [], after: specification, kept: KeptValues())
        for input in step.changed.union(step.removed) where specification.inputs[input] != nil {
            let setting = before.variables.first { $0.inputName == input }
            let isVariable = setting.map { own in specification.components.contains { $0.hasVariable(own.name) } }
            // Only the file knows the fields in which it has used an input.
            if isVariable != true { _ = try requireFile() }
        }
        var base = specification.withoutPins.withoutAutomaticBackups
        base.revision = nil
        base.settings = nil
        for setting in before.variables {
            base.inputs[setting.inputName] = nil
            base.givenInputs?.removeAll { $0 == setting.inputName }
            guard step.removed.contains(setting.inputName) else { continue }
            base.declaredSecrets?[setting.inputName] = nil
            let names = specification.receivers(of: setting, among: before.variables, use: VariableUse())
            for index in base.components.indices where names.contains(base.components[index].name) {
                base.components[index].removeVariable(setting.name)
            }
        }
        var loaded = LoadedAssembly(
            specification: base.applying(step.settings.stored, values: step.settings.values, use: VariableUse()))
        loaded.withoutSettings = base
        loaded.keepsChanges = !specification.isFromFile
        loaded.settingNotes = try SettingReport(loaded, outline: nil).notes(about: step)
        return loaded
    }
}
