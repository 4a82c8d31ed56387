import AssemblyFile
import LaunchModel

/// Follows the values that come from outside the compose file, and the services that get them.
extension Translator {
    /// Whether a required file of variables may be missing, because the cluster has values in its place.
    ///
    /// - Parameter service: nil for the file of an included project.
    func toleratesMissing(_ path: String, of service: Service?) -> Bool {
        let hasSettings: Bool =
            (!around.settings.isEmpty && (service == nil || path == ".env" || settingsStandIn(for: path)))
            || around.filesWithSettings.contains(path)
            || around.componentsWithSettings.contains(service?.component ?? "")
        let isKept = service == nil && !around.kept.variables.isEmpty
        guard around.lacksValues || hasSettings || isKept || around.kept.missingFiles.contains(path) else {
            return false
        }
        if !outside.inUse.missingFiles.contains(path) { outside.inUse.missingFiles.append(path) }
        if let service { outside.lackingComponents[path, default: []].insert(service.component) }
        return true
    }

    /// Whether the settings of the whole assembly take the place of a missing `env_file`.
    ///
    /// They do so only for a project's only file. Otherwise one service would get the values that are meant for another.
    func settingsStandIn(for path: String) -> Bool {
        !around.filesWithSettings.contains(path) && (around.settingsFillEveryFile || envFilePaths == [path])
    }

    /// Returns the paths of all files of `env_file`. The services' own reading reports their faults.
    func pathsOfEnvFiles(in active: [Service]) -> Set<String> {
        var paths: Set<String> = []
        for item in active.flatMap({ (try? $0.keys["env_file"]?.oneOrMore()) ?? [] }) {
            let written: Element? = item.isMap ? try? item.entries().first { $0.key == "path" }?.value : item
            guard let text = try? written.map(pathText) else { continue }
            let whole = path(text, at: item.place)
            paths.insert(FileRequest.cleaned(whole) ?? whole)
        }
        return paths
    }

    /// Returns the kept lines of a service's files, for the names to which no file gives a value now.
    func keptLines(of files: [(path: String, origin: Element)], of service: Service, besides present: Set<String>)
        -> [String: (value: Text, origin: Element)]
    {
        var found: [String: (value: Text, origin: Element)] = [:]
        for (path, origin) in files.reversed() {
            let lines = around.kept.lines[path] ?? [:]
            guard attempt({ try variables.spend(8 * lines.count, at: origin.place) }) != nil else { return [:] }
            for (name, value) in lines where !present.contains(name) && found[name] == nil {
                found[name] = (Text(value), origin)
                outside.inUse.lines[path, default: [:]][name] = value
                outside.toKeep.lines[path, default: [:]][name] = value
                outside.lines[service.component, default: [:]][name] = OutsideValue(
                    value: value, source: .kept, path: path)
            }
        }
        return found
    }

    /// Completes ``outside`` and ``use``, when all inputs are known.
    ///
    /// - Parameter forms: the components in our own form.
    func finishOutsideValues(forms: OwnForm) {
        for name in variables.inputs.keys where !outside.madeInputs.contains(name) {
            guard var found = variables.outsideValue(of: name) else { continue }
            // Give a kept variable the path `.env` if a service has the same line from that file, so that the two are listed
            // as one value.
            if found.source == .kept, around.kept.lines[".env"]?[name] == found.value { found.path = ".env" }
            outside.variables[name] = found
            outside.toKeep.variables[name] = found.value
            if variables.usesOthers(name) { outside.toKeep.secretNames.append(name) }
            outside.toKeep.recordUse(of: variables.namesUsed(by: name), by: name)
            guard found.source == .kept, keptSecretNames.contains(name) else { continue }
            variables.inputs[name]?.isSecret = true
        }
        let keptInputs = outside.variables.filter { $0.value.source == .kept }.mapValues(\.value)
        outside.inUse.variables = variables.keptInUse.merging(keptInputs) { used, _ in used }
        outside.toKeep.variables.merge(variables.keptInUse) { own, _ in own }
        let secretNames = around.kept.secretNames.filter(outside.inUse.has)
        outside.inUse.secretNames = secretNames
        carryUsesOfKeptValues()
        outside.inUse.missingFiles.sort()
        outside.toKeep.secretNames = Set(outside.toKeep.secretNames + secretNames).sorted()
        outside.toKeep.missingFiles = outside.inUse.missingFiles
        for service in services.values {
            for name in variables.including(namedBy: names(in: service, form: forms[service.component])) {
                use.users[name, default: []].insert(service.component)
            }
        }
    }

    /// Carries over the names from which the kept values were made, directly or through other variables.
    private func carryUsesOfKeptValues() {
        var uses = around.kept.madeFrom ?? [:]
        var waiting: [String] = Array(outside.inUse.variables.keys)
        for lines in outside.inUse.lines.values { waiting += lines.keys }
        while let name = waiting.popLast() {
            guard let others = uses.removeValue(forKey: name) else { continue }
            outside.inUse.recordUse(of: others, by: name)
            outside.toKeep.recordUse(of: others, by: name)
            waiting += others
        }
    }

    /// A value that decides the translation is plain text in our own form, so the service's own keys are searched too.
    private func names(in service: Service, form: OwnForm.Value?) -> [String] {
        var names: [String] = []
        if case .map(let fields)? = form { names += fields.namedInputs }
        for element in service.keys.values {
            element.forEachScalar { text in
                guard text.utf8.contains(UInt8(ascii: "$")), let template = try? Template(text, at: service.place)
                else { return }
                names += template.references.map(\.name)
            }
        }
        return names
    }
}

extension OwnForm {
    /// The names in its references, such as `${NAME}`.
    var namedInputs: Set<String> {
        let references = lines().flatMap { $0.text.split(separator: "${").dropFirst() }
        return Set(references.map { String($0.prefix { $0 != "}" }) })
    }
}
