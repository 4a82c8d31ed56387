import AssemblyFile

/// Reads the items of a service's `volumes` and `volumes_from`, in all their spellings.
extension Translator {
    struct Mount {
        enum Source: Hashable {
            case anonymous
            /// A volume without a name, which other services take from this one by `volumes_from`.
            case lent(by: String)
            case volume(String)
            /// A path that is relative to the project's folder, or begins with `~`.
            case project(String)
            case node(String)
            case memory(options: String)
        }

        var source: Source
        var target: String
        var item: Element
        var isReadOnly = false
        var copiesImage = true
        /// A folder within a volume.
        var subpath: String?
    }

    /// Of two mounts at one path the later one counts, as when files are merged.
    func mounts(of service: Service, depth: Int = 0) -> [Mount] {
        var all = items(of: service.keys["volumes_from"]).flatMap { item in
            attempt { try borrowed(by: item, depth: depth) } ?? []
        }
        for item in items(of: service.keys["volumes"]) {
            attempt {
                try variables.spend(64, at: item.place)
                var mount = try item.isMap ? longMount(item) : shortMount(item)
                mount.target = try path(inContainer: mount.target, at: item)
                if case .volume(let name) = mount.source {
                    mount.source = try source(ofVolume: name, usedAt: item)
                    if case .memory = mount.source { noteMemory(name, of: service, at: item) }
                }
                if mount.source == .anonymous, lenders.contains(service.name) { mount.source = .lent(by: service.name) }
                all.append(mount)
            }
        }
        var targets: Set<String> = []
        return all.reversed().filter { targets.insert($0.target).inserted }.reversed()
    }

    /// Docker shares a named tmpfs between its services. Here each container has its own.
    private func noteMemory(_ volume: String, of service: Service, at item: Element) {
        let first: String = usersOfMemory[volume] ?? service.name
        usersOfMemory[volume] = first
        guard first != service.name else { return }
        warn(item, "is not shared with \(first), because each container has its own tmpfs; remove its `driver_opts`")
    }

    /// Returns the services that `volumes_from` names. ``mounts(of:depth:)`` reports the faults of that list.
    func lenderNames(of service: Service) -> [String] {
        let items = (try? service.keys["volumes_from"]?.items()) ?? []
        return items.compactMap { try? string($0).split(separator: ":").first.map(String.init) }
    }

    /// Whether the service's own `volumes` have one without a name.
    func hasUnnamedVolume(_ service: Service) -> Bool {
        ((try? service.keys["volumes"]?.items()) ?? []).contains { item in
            guard item.isMap else { return (try? pathText(item).contains(":")) == false }
            return (try? item["type"].map(string)) == "volume" && item["source"] == nil
        }
    }

    private func borrowed(by item: Element, depth: Int) throws -> [Mount] {
        let parts = try string(item).split(separator: ":").map(String.init)
        guard let other = services[parts.first ?? ""], depth < 8 else {
            throw item.error("must name another active service, which takes no volumes from this one")
        }
        try variables.spend(256, at: item.place)
        let lent = mounts(of: other, depth: depth + 1)
        if lent.isEmpty {
            warn(
                item, "takes nothing; to share a VOLUME of its image, list that path in the `volumes` of \(other.name)")
        }
        return lent.map { mount in
            var mount = mount
            if case .lent = mount.source { mount.copiesImage = false }
            mount.isReadOnly = mount.isReadOnly || parts.last == "ro"
            return mount
        }
    }

    private func shortMount(_ item: Element) throws -> Mount {
        let parts = try pathText(item).split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard (1...3).contains(parts.count), !parts.contains("") else {
            throw item.error("write it as VOLUME:/PATH, or as ./FOLDER:/PATH")
        }
        guard parts.count > 1 else { return Mount(source: .anonymous, target: parts[0], item: item) }
        let options = parts.count == 3 ? parts[2].split(separator: ",") : []
        for option in options where !["ro", "rw", "nocopy", "rprivate"].contains(option) {
            guard let key = Self.longKey(ofOption: option),
                let reason = ComposeKeys.mountDetails.idle[key] ?? ComposeKeys.mount.idle[key]
            else { throw item.error("its options cannot be kept; write ro, rw or nocopy") }
            warn(item, "\(option) has no effect; \(reason)")
        }
        let isBind = [".", "/", "~", Self.workingFolderMark].contains(where: parts[0].hasPrefix)
        return Mount(
            source: isBind ? try bound(parts[0], at: item) : .volume(parts[0]), target: parts[1], item: item,
            isReadOnly: options.last { $0 == "ro" || $0 == "rw" } == "ro", copiesImage: !options.contains("nocopy"))
    }

    /// Returns the key that the long form has for an option without effect.
    private static func longKey(ofOption option: Substring) -> String? {
        if ["z", "Z"].contains(option) { return "selinux" }
        if ["cached", "delegated", "consistent"].contains(option) { return "consistency" }
        return ["shared", "slave", "private"].contains(where: option.hasSuffix) ? "propagation" : nil
    }

    private func longMount(_ item: Element) throws -> Mount {
        let keys = try keys(of: item, .mount)
        let type = try keys["type"].map(string) ?? ""
        guard ["volume", "bind", "tmpfs"].contains(type), let target = keys["target"] else {
            throw item.error("needs a `target`, and the `type` volume, bind or tmpfs; other types cannot be kept")
        }
        for other in ["volume", "bind", "tmpfs"] where other != type {
            if let element = keys[other], !element.isIdle { warn(element, "has no effect on the type \(type)") }
        }
        let details = try keys[type].map { try self.keys(of: $0, .mountDetails) }
        let subpath: String? = try details?["subpath"].map(string).flatMap(FileRequest.cleaned)
        if let element = details?["subpath"], !element.isIdle, subpath == nil {
            warn(element, "has no effect, so the whole volume is mounted; write a path without a leading /")
        }
        let written = try keys["source"].map(type == "bind" ? pathText : string) ?? ""
        let source: Mount.Source =
            switch type {
            case "bind": try bound(written, at: item)
            case "tmpfs": .memory(options: try memoryOptions(details ?? [:]))
            default: written.isEmpty ? .anonymous : .volume(written)
            }
        return try Mount(
            source: source, target: string(target), item: item, isReadOnly: truth(keys["read_only"]) ?? false,
            copiesImage: truth(details?["nocopy"]) != true, subpath: subpath)
    }

    private func memoryOptions(_ details: Keys) throws -> String {
        var options =
            try details["size"].map {
                ["size=" + String(try string($0).lowercased().prefix { $0 != "b" && $0 != "i" })]
            } ?? []
        if let mode = try details["mode"].map(string) {
            // The option is octal, and so is a number of YAML that begins with 0.
            options.append(
                "mode=" + (mode.hasPrefix("0") ? mode.replacing("o", with: "") : String(Int(mode) ?? 0o1777, radix: 8)))
        }
        return withDockersDefaults(ofTmpfs: options.joined(separator: ","))
    }

    private func bound(_ written: String, at item: Element) throws -> Mount.Source {
        if written.hasPrefix("/") {
            return .node("/" + (FileRequest.cleaned("." + written).flatMap { $0 == "." ? nil : $0 } ?? ""))
        }
        if written.hasPrefix("~") { return .project(written) }
        let whole = path(written, at: item.place)
        guard let cleaned = FileRequest.cleaned(whole) else {
            throw item.error("needs a `source` below the project's folder")
        }
        return .project(cleaned)
    }

    /// A volume's options may turn it into a path or into memory.
    private func source(ofVolume name: String, usedAt item: Element) throws -> Mount.Source {
        let keys = try keys(of: declaration(of: name, in: "volumes", usedAt: item), .volume)
        if let driver = keys["driver"], try string(driver) != "local" {
            throw driver.error("cannot be kept; a volume is a directory on its node, so remove it")
        }
        guard let element = keys["driver_opts"], !element.isIdle else { return .volume(name) }
        let options = try self.keys(of: element, .volumeOptions).mapValues(pathText)
        if options["type"] == "tmpfs" { return .memory(options: options["o"] ?? "") }
        guard options["o"]?.split(separator: ",").contains("bind") == true, let device = options["device"] else {
            throw element.error("cannot be kept; mount the file system on the nodes, and name its path in the service")
        }
        let others: [Substring] = (options["o"] ?? "").split(separator: ",").filter { $0 != "bind" && $0 != "rw" }
        if !others.isEmpty {
            warn(element, "\(others.joined(separator: ",")) has no effect; write `ro` at the service's mount")
        }
        return try bound(device, at: element)
    }

    func path(inContainer text: String, at item: Element) throws -> String {
        guard text.hasPrefix("/") else { throw item.error("its path in the container must begin with /") }
        return "/" + text.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }
}
