import LaunchModel
import SecretRedaction

/// Passes settings and the platform's values to the builds that ask for them.
extension LoadedAssembly {
    mutating func passValuesToBuilds(of dockerfiles: [String: DockerfileValues], settings: SettingValues) {
        let byName = Dictionary(grouping: settings.variables, by: \.name)
        for (index, component) in specification.components.enumerated() {
            guard var build = component.container?.imageBuild else { continue }
            let key = DockerfileValues.key(context: build.context, dockerfile: build.dockerfile)
            let asked: DockerfileValues? = build.inline.map { DockerfileValues($0) } ?? dockerfiles[key]
            let passed: Set<String> = use.passedArguments[component.name] ?? []
            for name in passed.union(asked?.arguments ?? []).sorted() {
                if PlatformValues.names.contains(name), build.args?[name] == nil {
                    build.args = (build.args ?? [:]).merging([name: PlatformValues.mark(name)]) { own, _ in own }
                }
                guard build.args?[name] == nil || passed.contains(name),
                    let setting = narrowest(of: byName[name] ?? [], for: component.name),
                    // Do not overwrite an argument with a setting of the whole assembly. The reading has used that setting
                    // for `${NAME}` already, unless a given input took precedence.
                    build.args?[name] == nil || !setting.isOfAssembly
                else { continue }
                if let obstacle = obstacle(toArgument: setting, isNamedInFile: passed.contains(name)) {
                    warnings.append("the build of \(component.name) does not get ARG \(name), because \(obstacle)")
                } else if let value = settings.values[setting.inputName] {
                    build.args = (build.args ?? [:]).merging([name: value]) { _, new in new }
                    builtWith[setting.inputName, default: []].insert(component.name)
                }
            }
            for (id, variable) in asked?.secrets ?? [:] where build.secretTexts?[id] == nil {
                let found = [id, variable].lazy.compactMap { [self] in
                    narrowest(of: byName[$0] ?? [], for: component.name)
                }
                guard let setting = found.first, setting.reachesBuilds == true,
                    let value = settings.values[setting.inputName]
                else { continue }
                build.secretTexts = (build.secretTexts ?? [:]).merging([id: value]) { own, _ in own }
                builtWith[setting.inputName, default: []].insert(component.name)
            }
            specification.components[index].container?.imageBuild = build
        }
    }

    /// Returns the setting with the narrowest scope that holds a component.
    private func narrowest(of namesakes: [VariableSetting], for component: String) -> VariableSetting? {
        if let own = namesakes.first(where: { $0.component == component }) { return own }
        for path in use.envFiles[component]?.reversed() ?? [] {
            if let ofFile = namesakes.first(where: { $0.file == path }) { return ofFile }
        }
        return namesakes.first(where: \.isOfAssembly)
    }

    /// An image keeps its arguments, and shows them to everybody who has it.
    private func obstacle(toArgument setting: VariableSetting, isNamedInFile: Bool) -> String? {
        let input = setting.inputName
        let isSecret: Bool = SecretInputs.holdsSecret(
            input, value: specification.inputs[input], declared: specification.declaredSecrets?[input])
        if setting.storedSecret != nil { return "it is a stored secret; set its value as a variable" }
        if isSecret, !isNamedInFile {
            return "it is a secret, which the image would show; read it by RUN --mount=type=secret,id=\(setting.name), "
                + "or name it under build.args, or set it with --plain"
        }
        return setting.reachesBuilds == true ? nil : "it was set before variables reached builds; set it again"
    }
}
