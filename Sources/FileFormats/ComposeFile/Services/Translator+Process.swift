import AssemblyFile
import LaunchModel
import SecretRedaction

/// Translates what a service runs: its image, command, variables and health check.
extension Translator {
    func readImage(of service: Service) throws {
        // Compose lets a service run the image that another one builds.
        let image = service.keys["image"]
        if let build = service.keys["build"] ?? (try? image.map(string)).flatMap({ builds[$0] }) {
            if let policy = service.keys["pull_policy"], (try? string(policy)) != "build" {
                warn(policy, "has no effect; an image with `build` is always built, and never pulled")
            }
            return try readBuild(build, of: service)
        }
        guard let image else { throw service.place.error("needs an `image`, or a `build`") }
        let name = try text(image)
        guard name.isKnown else { throw UnknownValue() }
        guard !PlatformValues.hasMark(name.string) else {
            throw image.error("cannot use a variable that megam sets; write the tag, or build the image by `build`")
        }
        set("image", to: .init(name), of: service, from: image)
        guard let policy = service.keys["pull_policy"] else { return }
        let word = try string(policy)
        if ["daily", "weekly", "refresh"].contains(word) || word.hasPrefix("every_") {
            return warn(policy, "has no effect; each megam update looks the tag up again")
        }
        guard ["always", "never", "missing", "if_not_present"].contains(word) else {
            throw policy.error("cannot be kept; write always, never or missing")
        }
        if word == "always" || word == "never" { set("pull", to: .text(word), of: service, from: policy) }
    }

    func readCommand(of service: Service) throws {
        let (entrypoint, command) = (service.keys["entrypoint"], service.keys["command"])
        var program = try entrypoint.map(words) ?? []
        var arguments = try command.map(words) ?? []
        for word in program + arguments { noteAddresses(in: word) }
        if let entrypoint {
            // An empty entry point leaves the command to name the program.
            if program.allSatisfy({ $0.isKnown && $0.string.isEmpty }) { (program, arguments) = (arguments, []) }
            guard !program.isEmpty else { throw entrypoint.error("is empty, so the service needs a `command`") }
            set("command", to: .list(program.map { .init($0) }), of: service, from: entrypoint)
        }
        if let command, command.isIdle, arguments.isEmpty, entrypoint == nil {
            warn(command, "has no effect; the image's CMD runs, unless the service has an `entrypoint`")
        }
        if let command, !arguments.isEmpty {
            set("arguments", to: .list(arguments.map { .init($0) }), of: service, from: command)
        }
    }

    func readProcess(of service: Service) {
        for (key, field) in [("user", "user"), ("working_dir", "working-directory"), ("stop_signal", "stop-signal")] {
            guard let element = service.keys[key] else { continue }
            attempt {
                if try !string(element).isEmpty { set(field, to: .init(try text(element)), of: service, from: element) }
            }
        }
        if let grace = service.keys["stop_grace_period"] {
            attempt { set("stop-grace", to: duration(milliseconds: try milliseconds(grace)), of: service, from: grace) }
        }
    }

    func readEnvironment(of service: Service) {
        var values: [String: (value: Text, origin: Element)] = [:]
        defer { if values["PGDATA"] != nil { placesOwnData.insert(service.name) } }
        let own = attempt { try service.keys["environment"].map(assignments) ?? [] } ?? []
        var written: [String: Text] = [:]
        for (name, value, _) in own { written[name] = value }
        var files: [(path: String, origin: Element)] = []
        for item in attempt({ try service.keys["env_file"]?.oneOrMore() ?? [] }) ?? [] {
            attempt {
                try variables.spend(8 * values.count, at: item.place)
                let earlier = values.mapValues(\.value)
                let (path, entries) = try self.open(envFile: item, of: service)
                files.append((path, item))
                let read = try self.values(of: entries, at: path, for: service, after: earlier, under: written)
                for (name, value) in read { values[name] = (value, item) }
            }
        }
        let kept = keptLines(of: files, of: service, besides: Set(values.keys))
        values.merge(kept) { present, _ in present }
        for (name, _, _) in own {
            values[name] = nil
            outside.lines[service.component]?[name] = nil
        }
        use.written[service.component] = Set(written.keys)
        use.linePaths[service.component] = outside.lines[service.component]?.compactMapValues(\.path)
        for (name, entry) in values where entry.value.inputs.isEmpty {
            let isSecretByName = holdsSecret(name, entry.value)
            guard isSecretByName || (kept[name] != nil && keptSecretNames.contains(name)) else { continue }
            let input = Variables.inputName("\(service.component)-\(name)")
            values[name]?.value = variables.secret(input, value: entry.value.string)
            outside.madeInputs.insert(input)
            if !isSecretByName { variables.inputs[input]?.isSecret = true }
        }
        for (name, value, origin) in own { values[name] = value.map { ($0, origin) } }
        for (name, entry) in values.sorted(by: { $0.key < $1.key }) {
            guard attempt({ try variables.spend(entry.value.string.utf8.count, at: entry.origin.place) }) != nil else {
                return
            }
            markSecret(in: entry.value, of: name)
            if entry.value.inputs.contains(name) { use.builders[name, default: []].insert(service.component) }
            noteAddresses(in: entry.value)
            if name.hasSuffix("HOST"), let port = values[name.dropLast(4) + "PORT"] {
                noteAddress(host: entry.value.string, port: port.value.string)
            }
            set("env", name, to: .init(entry.value), of: service, from: entry.origin)
        }
    }

    /// In `POSTGRES_PASSWORD: ${PG}` only the variable's use shows that it is a secret.
    func markSecret(in value: Text, of name: String) {
        guard value.pieces.count == 1, let input = value.inputs.first, holdsSecret(name, value),
            !holdsSecret(input, value)
        else { return }
        variables.inputs[input]?.isSecret = true
    }

    private func holdsSecret(_ name: String, _ text: Text) -> Bool {
        SecretInputs.holdsSecret(name, value: text.isKnown ? text.string : nil, declared: nil)
    }

    /// Reads one item of `env_file`. A file that is missing and may be so has no entries.
    private func open(envFile item: Element, of service: Service) throws -> (String, [EnvFile.Entry]) {
        let keys = item.isMap ? try keys(of: item, .envFile) : ["path": item]
        guard let path = try keys["path"].map({ self.path(try pathText($0), at: item.place) }) else {
            throw item.error("needs a `path`")
        }
        let cleaned = FileRequest.cleaned(path) ?? path
        use.envFiles[service.component, default: []].append(cleaned)
        let entries = try envFile(path, at: item.place)
        if entries != nil || around.kept.lines[cleaned] != nil {
            if outside.toKeep.lines[cleaned] == nil { outside.toKeep.lines[cleaned] = [:] }
            if entries == nil, outside.inUse.lines[cleaned] == nil { outside.inUse.lines[cleaned] = [:] }
            return (cleaned, entries ?? [])
        }
        guard try truth(keys["required"]) == false || toleratesMissing(cleaned, of: service) else {
            throw item.error("there is no file \(path); \(around.advice.toImport(cleaned))").lacking(
                MissingValue(file: cleaned))
        }
        if cleaned != ".env", settingsStandIn(for: cleaned) { use.lackingFile.insert(service.component) }
        return (cleaned, [])
    }

    /// Returns the variables of a file.
    ///
    /// - Parameters:
    ///   - earlier: the variables of the service's earlier files.
    ///   - written: the service's `environment`. A line that uses a variable prefers it to the lines above.
    private func values(
        of entries: [EnvFile.Entry], at path: String, for service: Service, after earlier: [String: Text],
        under written: [String: Text]
    ) throws -> [String: Text] {
        var values = earlier
        for entry in entries {
            guard let template = entry.value else {
                if let passed = variables.passing(entry.name) {
                    values[entry.name] = passed
                    noteLine(entry.name, passed, at: path, of: service, usesOthers: true)
                }
                continue
            }
            namedVariables += variables.names(inEnvFile: template).filter { written[$0] == nil && values[$0] == nil }
            let value = try variables.expand(template, at: entry.place, isInEnvFile: true) { written[$0] ?? values[$0] }
            values[entry.name] = value
            noteLine(entry.name, value, at: path, of: service, usesOthers: !template.references.isEmpty)
            outside.toKeep.recordUse(of: variables.names(inEnvFile: template), by: entry.name)
        }
        return values
    }

    private func noteLine(_ name: String, _ value: Text, at path: String, of service: Service, usesOthers: Bool) {
        outside.lines[service.component, default: [:]][name] = OutsideValue(
            value: value.string, source: .file, path: path)
        outside.toKeep.lines[path, default: [:]][name] = value.string
        if usesOthers { outside.toKeep.secretNames.append(name) }
    }

    func readHealth(of service: Service) throws {
        var inherited = ["health", "volumes"]
        defer {
            let origin = Element(content: .null, place: service.place)
            if !around.isFirstReading {
                set("inherit", to: .list(inherited.map(OwnForm.Value.text)), of: service, from: origin)
            }
        }
        guard let check = service.keys["healthcheck"] else { return }
        let keys = try keys(of: check, .healthCheck)
        let isDisabled = try truth(keys["disable"]) == true
        guard isDisabled || keys["test"] != nil else {
            return warn(check, "has no effect without a `test`; the image's HEALTHCHECK is run with its own times")
        }
        inherited.removeFirst()
        guard !isDisabled, let test = keys["test"] else { return }
        let words = test.isList ? try test.items().map(text) : [Text("CMD-SHELL"), try text(test)]
        let kind = words.first?.string
        if kind == "NONE" { return }
        guard kind == "CMD" || kind == "CMD-SHELL", words.count > 1 else {
            throw test.error("write [CMD, PROGRAM, …], [CMD-SHELL, \"…\"], [NONE] or one text")
        }
        let command = (kind == "CMD" ? [] : [Text("/bin/sh"), Text("-c")]) + words.dropFirst()
        set("health", "command", to: .list(command.map { .init($0) }), of: service, from: test)

        // Docker reads 0 as its default.
        func setting(_ key: String, default usual: Int, _ read: (Element) throws -> Int) throws -> Int {
            try keys[key].map(read).flatMap { $0 == 0 ? nil : $0 } ?? usual
        }
        let interval = try setting("interval", default: 30_000, milliseconds)
        let retries = try setting("retries", default: 3, number)
        let timeout = try setting("timeout", default: 30_000, milliseconds)
        // A new run is probed more often than Docker does, so the grace covers the time that the retries would take there.
        let grace = min(try setting("start_period", default: 0, milliseconds) + retries * interval, 86_400_000)
        for (key, time) in [("interval", interval), ("timeout", timeout), ("grace", grace)] {
            set("health", key, to: duration(milliseconds: time), of: service, from: keys[key] ?? check)
        }
        set("health", "threshold", to: .text("\(retries)"), of: service, from: keys["retries"] ?? check)
        if grace > 120_000 {
            set("update", "healthy-within", to: duration(milliseconds: grace), of: service, from: check)
        }
    }
}
