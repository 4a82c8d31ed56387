import AssemblyFile
import LaunchModel
import YAMLInput

/// Merges the settings into one reading of a file.
extension SourceFile {
    /// Adds the settings that the file declares as inputs. A compose file gets them through its surroundings.
    func addingDeclaredSettings(to inputs: [String: String]) throws -> [String: String] {
        guard !settings.values.isEmpty, !isCompose else { return inputs }
        let declared = try outline().inputs
        return settings.values.filter { declared[$0.key] != nil }.merging(inputs) { _, given in given }
    }

    func applySettings(to loaded: inout LoadedAssembly) {
        guard !settings.isEmpty else { return }
        noteUse(in: &loaded)
        let file = loaded.specification
        loaded.withoutSettings = file
        loaded.specification = file.applying(settings.stored, values: settings.values, use: loaded.use)
    }

    /// Finds the components that use each input. The reader of a compose file has done that already.
    func noteUse(in loaded: inout LoadedAssembly) {
        guard !isCompose else { return }
        let components = Set(loaded.specification.components.map(\.name))
        guard case .assembly = form, let root = try? YAMLDocument.compose(bytes, file: shownName) else {
            // A template can compute anything from an input, so a setting of that name acts only as the input.
            loaded.use.builders = loaded.specification.inputs.mapValues { _ in components }
            return
        }
        var use = VariableUse()
        let shared = root.entries(under: "env")
        for (component, fields) in root.entries(under: "components") {
            let variables = shared.merging(fields.entries(under: "env")) { _, own in own }
            for name in fields.namedInputs + variables.values.flatMap(\.namedInputs) {
                use.users[name, default: []].insert(component)
            }
            for (name, value) in variables where value.namedInputs.contains(name) {
                use.builders[name, default: []].insert(component)
            }
        }
        loaded.use = use
    }
}

extension YAMLNode {
    /// Returns the mapping that is the value of a key.
    fileprivate func entries(under key: String) -> [String: YAMLNode] {
        guard let inner = mapping?.first(where: { $0.key.scalar?.string == key })?.value.mapping else { return [:] }
        var found: [String: YAMLNode] = [:]
        for entry in inner {
            if let name = entry.key.scalar?.string { found[name] = entry.value }
        }
        return found
    }

    /// The names in all `${name}` below this node.
    fileprivate var namedInputs: [String] {
        switch self {
        case .sequence(let items, _): return items.flatMap(\.namedInputs)
        case .mapping(let entries, _): return entries.flatMap { $0.value.namedInputs }
        case .scalar(let scalar, _):
            let text = " " + scalar.string.replacing("$${", with: "")
            let references = text.split(separator: "${").dropFirst()
            return references.map { String($0.prefix { $0 != "}" }) }
        }
    }
}
