import LaunchModel

/// Translates the keys that go to the container engine as they are.
extension Translator {
    func readOptions(of service: Service) {
        func read(_ key: String, as field: String? = nil, _ translate: (Element) throws -> OwnForm.Value?) {
            guard let element = service.keys[key], !element.isIdle,
                let value = attempt({ try translate(element) }) ?? nil
            else { return }
            set("options", field ?? key.replacing("_", with: "-"), to: value, of: service, from: element)
        }
        func list(_ texts: [String]) -> OwnForm.Value? {
            var seen: Set<String> = []
            let distinct = texts.filter { !$0.isEmpty && seen.insert($0).inserted }
            return distinct.isEmpty ? nil : .list(distinct.map { .init($0) })
        }
        if !around.isFirstReading { read("hostname") { try string($0).isEmpty ? nil : .init(try string($0)) } }
        for key in ["init", "read_only", "privileged"] { read(key) { try truth($0) == true ? .text("true") : nil } }
        for key in ["tty", "stdin_open"] where around.isThirdReading {
            // Release 0.4 ignored these keys whatever their value. An invalid value counts as false, so that such a file
            // still launches.
            read(key) { (try? truth($0)) == true ? .text("true") : nil }
        }
        if around.isThirdReading {
            read("read_only", as: "no-scratch") { (try? truth($0)) == true ? .text("true") : nil }
            read("cpu_shares", cpuShares)
        }
        for key in ["post_start", "pre_stop"] { read(key) { .list(try $0.items().map(hook)) } }
        for key in ["group_add", "cap_add", "cap_drop", "dns", "dns_search", "dns_opt"] {
            read(key) { list(try $0.oneOrMore().map(string)) }
        }
        read("pids_limit", pidsLimit)
        read("security_opt") { list(try $0.items().compactMap(securityOption)) }
        read("extra_hosts") { list(try hosts($0)) }
        read("devices") { list(lastOfEachPath(try $0.items().map(device), path: Self.target(ofDevice:))) }
        read("sysctls") { element in
            var values = OwnForm()
            for (name, value, origin) in try assignments(element) {
                values.set(name, .init(value?.string ?? ""), from: origin.place)
            }
            return .map(values)
        }
        read("ulimits") { element in
            var limits = OwnForm()
            for (name, limit) in try element.entries() {
                let parts =
                    limit.isMap ? try keys(of: limit, .limit) : ["soft": limit, "hard": limit]
                guard let soft = parts["soft"], let hard = parts["hard"] else {
                    throw limit.error("needs `soft` and `hard`")
                }
                limits.set(name, .init(try string(soft) + ":" + string(hard)), from: limit.place)
            }
            return .map(limits)
        }
        for item in attempt({ try service.keys["tmpfs"]?.oneOrMore() ?? [] }) ?? [] {
            attempt {
                let parts = try string(item).split(separator: ":", maxSplits: 1).map(String.init)
                let options = withDockersDefaults(ofTmpfs: parts.dropFirst().joined())
                try addTmpfs(at: parts.first ?? "", options: options, to: service, from: item)
            }
        }
        let shared = ["pid", "ipc"].filter { key in attempt { try sharesNamespace(service.keys[key]) } ?? false }
        if let origin = shared.last.flatMap({ service.keys[$0] }), let value = list(shared) {
            set("options", "node-namespaces", to: value, of: service, from: origin)
        }
    }

    func addTmpfs(at target: String, options: String, to service: Service, from item: Element) throws {
        set("options", "tmpfs", try path(inContainer: target, at: item), to: .init(options), of: service, from: item)
    }

    /// Docker runs no program from a tmpfs unless the file says `exec`. podman does, and so did release 0.4 on it.
    func withDockersDefaults(ofTmpfs options: String) -> String {
        let words = options.split(separator: ",")
        guard around.isThirdReading, !words.contains("exec"), !words.contains("noexec") else { return options }
        return (words + ["noexec"]).joined(separator: ",")
    }

    /// Docker reads 0 as the default, and takes the nearest weight that the kernel has. The key was once passed over with
    /// any value, and such a file must still launch.
    private func cpuShares(_ element: Element) -> OwnForm.Value? {
        guard let shares = try? number(element), shares > 0 else { return nil }
        let range = ContainerOptions.cpuShareRange
        return .text("\(min(max(shares, range.lowerBound), range.upperBound))")
    }

    private func hook(_ item: Element) throws -> OwnForm.Value {
        let keys = try keys(of: item, .hook)
        guard let command = try keys["command"].map(words), !command.isEmpty else {
            throw item.error("needs a `command`")
        }
        for word in command { noteAddresses(in: word) }
        var hook = OwnForm()
        hook.set("command", .list(command.map { .init($0) }), from: item.place)
        for (key, field) in [("user", "user"), ("working_dir", "working-directory")] {
            guard let element = keys[key], try !string(element).isEmpty else { continue }
            hook.set(field, .init(try text(element)), from: element.place)
        }
        for variable in try keys["environment"].map(assignments) ?? [] {
            guard let value = variable.value else { continue }
            markSecret(in: value, of: variable.name)
            hook.set(["env", variable.name], .init(value), from: variable.origin.place)
        }
        if try truth(keys["privileged"]) == true { hook.set("privileged", .text("true"), from: item.place) }
        return .map(hook)
    }

    /// Docker reads 0 and -1 as no limit.
    func pidsLimit(_ element: Element) throws -> OwnForm.Value? {
        let text = try string(element)
        return ["0", "-1"].contains(text) ? nil : .init(text)
    }

    private func sharesNamespace(_ element: Element?) throws -> Bool {
        guard let element, case let word = try string(element), !["", "private", "shareable"].contains(word) else {
            return false
        }
        guard word == "host" else {
            throw element.error("cannot be kept, because services may run on different nodes; remove it")
        }
        return true
    }

    /// Compose takes a colon or an equals sign.
    private func securityOption(_ item: Element) throws -> String? {
        switch try string(item).replacing(":", with: "=", maxReplacements: 1) {
        case "no-new-privileges=true": "no-new-privileges"
        case "no-new-privileges=false": nil
        case let option: option
        }
    }

    private func hosts(_ element: Element) throws -> [String] {
        let lines =
            element.isMap
            ? try element.entries().flatMap { name, value in try value.oneOrMore().map { try name + "=" + string($0) } }
            : try element.items().map(string)
        return lines.map { $0.replacing("=", with: ":").filter { !"[]".contains($0) } }
    }

    /// Of two items at one path in the container the later one counts, as when files are merged.
    func lastOfEachPath<Item>(_ items: [Item], path: (Item) -> String?) -> [Item] {
        guard around.isFourthReading else { return items }
        var seen: Set<String> = []
        return items.reversed().filter { path($0).map { seen.insert($0).inserted } ?? true }.reversed()
    }

    private static func target(ofDevice text: String) -> String? {
        text.split(separator: ":").last { $0.hasPrefix("/") }.map(String.init)
    }

    private func device(_ item: Element) throws -> String {
        guard item.isMap else { return try string(item) }
        let parts = try keys(of: item, .device).mapValues(string)
        let source = parts["source"] ?? ""
        return "\(source):\(parts["target"] ?? source):\(parts["permissions"] ?? "rwm")"
    }
}
