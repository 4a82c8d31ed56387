import LaunchModel
import SecretRedaction
import YAMLInput

private enum PortProtocol: String, CaseIterable { case tcp, udp }

/// Reads the optional parts of a component: its container, health check, volumes, files, secrets, ports and bindings.
extension FileReader {
    static let partNames = [
        "image", "network", "pull", "limits", "health", "volumes", "files", "secrets", "ports", "binds", "update",
        "aliases", "networks", "expose", "shm-size", "mounts",
        "routes", "backup", "build", "options", "inherit", "primary", "offer", "archive",
    ]

    func readParts(_ fields: [String: Field], into component: inout ComponentSpecification) throws(AssemblyFileError) {
        let fields = fields.filter { !$0.value.isNull }
        component.container = try container(fields)
        if component.container == nil { component.processLimits = try limits(fields["limits"]) }
        component.health = try fields["health"].map(health)
        component.primary = try fields["primary"].map(primary)
        component.offer = try fields["offer"].map(offer)
        component.volumes = try named(fields["volumes"]) {
            [owner = component.name] name, field throws(AssemblyFileError) in
            try volume(name, field, of: owner)
        }
        component.secrets = try named(fields["secrets"], secret)
        component.ports = try named(fields["ports"], port)
        component.binds = try named(fields["binds"], binding)
        try readNames(fields, into: &component)
        if let field = fields["backup"] { try readBackup(field, into: &component) }
        component.archive = try fields["archive"].map(archive)
        if let field = fields["routes"] { component.routes = try routes(field) }
        if let field = fields["update"] { component.update = try updateRule(field, ofJob: component.isJob == true) }
        component.files = try fields["files"].map(files)
    }

    /// Reads a list of names, or a mapping from names to details. A name in a list has null for its details.
    func named<Part>(
        _ field: Field?, _ read: (String, Field) throws(AssemblyFileError) -> Part
    ) throws(AssemblyFileError) -> [Part]? {
        guard let field else { return nil }
        var parts: [Part] = []
        if case .mapping = field.node {
            for (name, details) in try entries(of: field) { parts.append(try read(name, details)) }
        } else {
            for element in try elements(of: field) {
                if case .mapping = element.node {
                    throw complaint(about: element, "write `NAME: VALUE` without a dash, or a list of names alone")
                }
                parts.append(try read(try text(element), Field(path: element.path, mark: element.mark, node: .null)))
            }
        }
        return parts.isEmpty ? nil : parts
    }

    private func container(_ fields: [String: Field]) throws(AssemblyFileError) -> ContainerSpecification? {
        if fields["build"] != nil, let field = fields["image"] ?? fields["pull"] {
            throw complaint(at: field.mark, field.path, "does not go with `build`, which makes the image; remove one")
        }
        guard let image = try optionalText(fields["image"]) ?? fields["build"].map({ _ in ImageBuild.imageName }) else {
            let own = ["network", "pull", "expose", "shm-size", "mounts", "options", "inherit"]
            guard let field = own.compactMap({ fields[$0] }).first else { return nil }
            throw complaint(at: field.mark, field.path, "only a container has this field; add `image`, or remove it")
        }
        var container = ContainerSpecification(image: image)
        if let field = fields["network"], !field.isNull {
            let written = try text(field)
            guard container.setNetwork(written: written) else {
                throw complaint(
                    about: field,
                    "\"\(written)\" is not known here; it must be one of host, bridge, none, component:NAME")
            }
        }
        container.imageBuild = try fields["build"].map(build)
        container.pull = try choice(fields["pull"]) ?? (container.imageBuild == nil ? container.pull : .never)
        container.sharedMemoryBytes = try quantity(fields["shm-size"], Quantity.bytes)
        container.mounts = try named(fields["mounts"], mount)
        container.options = try fields["options"].flatMap(options)
        container.inherits = try fields["inherit"].flatMap(inheritance)
        container.limits = try limits(fields["limits"]) ?? container.limits
        return container
    }

    /// Returns nil if the field sets no limit.
    private func limits(_ field: Field?) throws(AssemblyFileError) -> Resources? {
        guard let field else { return nil }
        let fields = try fields(of: field.node, path: field.path, known: ["cores", "memory"])
        let limits = Resources(
            millicores: try quantity(fields["cores"], Quantity.cores) ?? 0,
            memoryBytes: try quantity(fields["memory"], Quantity.bytes) ?? 0)
        return limits == Resources() ? nil : limits
    }

    private func health(_ field: Field) throws(AssemblyFileError) -> HealthCheck {
        try check(fields(of: field.node, path: field.path, known: Self.checkNames + ["grace"]), in: field)
    }

    private static let checkNames = [
        "command", "http", "tcp", "port", "host", "headers", "interval", "timeout", "threshold",
    ]

    private func primary(_ field: Field) throws(AssemblyFileError) -> PrimaryRule {
        let fields = try fields(
            of: field.node, path: field.path,
            known: Self.checkNames + ["hand-over", "hand-over-within", "rebuild-after"])
        var rule = PrimaryRule(try check(fields, in: field))
        if fields["interval"]?.isNull != false {
            rule.check.intervalMilliseconds = PrimaryRule.usualIntervalMilliseconds
        }
        if let command = fields["hand-over"], !command.isNull { rule.handOver = try words(of: command) }
        rule.handOverWithinMilliseconds =
            try quantity(fields["hand-over-within"], Quantity.duration) ?? rule.handOverWithinMilliseconds
        rule.rebuildAfterMilliseconds =
            try quantity(fields["rebuild-after"], Quantity.duration) ?? rule.rebuildAfterMilliseconds
        return rule
    }

    private func check(_ fields: [String: Field], in field: Field) throws(AssemblyFileError) -> HealthCheck {
        let kinds = HealthCheck.Kind.allCases.filter { fields[$0.rawValue] != nil }
        guard kinds.count == 1, let value = fields[kinds[0].rawValue] else {
            throw complaint(
                at: field.mark, field.path, "needs exactly one of `http: /PATH`, `tcp: PORT` and `command: [PROGRAM]`")
        }
        if kinds[0] != .http, let port = fields["port"] {
            throw complaint(at: port.mark, port.path, "belongs to `http`; a check by TCP is written `tcp: PORT`")
        }
        var check =
            switch kinds[0] {
            case .command: HealthCheck(.command, command: try words(of: value))
            case .http: HealthCheck(.http, port: try optionalText(fields["port"]), path: try optionalText(value) ?? "/")
            case .tcp: HealthCheck(.tcp, port: try optionalText(value))
            }
        check.host = try optionalText(fields["host"])
        let headers = try texts(fields["headers"])
        check.headers = headers.isEmpty ? nil : headers
        check.intervalMilliseconds = try quantity(fields["interval"], Quantity.duration) ?? check.intervalMilliseconds
        check.timeoutMilliseconds = try quantity(fields["timeout"], Quantity.duration) ?? check.timeoutMilliseconds
        check.threshold = try quantity(fields["threshold"], Quantity.wholeNumber) ?? check.threshold
        check.graceMilliseconds = try quantity(fields["grace"], Quantity.duration) ?? check.graceMilliseconds
        return check
    }

    private func volume(_ name: String, _ field: Field, of component: String) throws(AssemblyFileError)
        -> VolumeSpecification
    {
        guard case .mapping = field.node else { return VolumeSpecification(name: name, path: try optionalText(field)) }
        let fields = try fields(
            of: field.node, path: field.path,
            known: ["path", "from-image", "from-folder", "read-only", "shared", "named", "copy"])
        var volume = VolumeSpecification(name: name, path: try optionalText(fields["path"]))
        volume.isFilledFromImage = try flag(fields["from-image"])
        volume.content = try fields["from-folder"].flatMap { field throws(AssemblyFileError) in
            field.isNull ? nil : try files(field)
        }
        volume.isReadOnly = try flag(fields["read-only"])
        volume.isNamed = try flag(fields["named"])
        volume.isCopy = try flag(fields["copy"])
        if try flag(fields["shared"]) == true {
            volume.holder = volumeHolders[name] ?? component
            volumeHolders[name] = volume.holder
        }
        return volume
    }

    private func mount(_ path: String, _ field: Field) throws(AssemblyFileError) -> MountSpecification {
        guard case .mapping = field.node else { return MountSpecification(path: path, file: try optionalText(field)) }
        let fields = try fields(
            of: field.node, path: field.path,
            known: ["file", "variable", "volume", "node", "writable", "mode", "uid", "gid"])
        var mount = MountSpecification(
            path: path, file: try optionalText(fields["file"]), variable: try optionalText(fields["variable"]),
            isWritable: try flag(fields["writable"]))
        (mount.volume, mount.nodePath) = try (optionalText(fields["volume"]), optionalText(fields["node"]))
        mount.uid = try quantity(fields["uid"], Quantity.wholeNumber)
        mount.gid = try quantity(fields["gid"], Quantity.wholeNumber)
        if let written = fields["mode"], let text = try optionalText(written) {
            mount.mode = Int(text, radix: 8)
            guard mount.mode != nil else { throw complaint(about: written, "must be an octal number, such as 0440") }
        }
        return mount
    }

    private func secret(_ variable: String, _ field: Field) throws(AssemblyFileError) -> SecretReference {
        if case .mapping = field.node {
            let fields = try fields(of: field.node, path: field.path, known: ["file", "key", "secret"])
            if fields.count == 1, let stored = fields["secret"] {
                guard let id = SecretID(assembly: assemblyName, name: try text(stored)) else {
                    throw complaint(at: stored.mark, stored.path, SecretID.nameRule)
                }
                return SecretReference(variable: variable, source: .key, location: id.valueKey)
            }
            if fields.count == 1, let (word, location) = fields.first,
                let source = SecretReference.Source(rawValue: word)
            {
                return SecretReference(variable: variable, source: source, location: try text(location))
            }
        }
        // The message does not quote the value, which may be the secret itself.
        throw complaint(
            at: field.mark, field.path,
            "a secret is never written here; store it by megam secrets set and write `{secret: NAME}`, "
                + "or say where it is by `{file: /PATH}` or `{key: KEY}`")
    }

    private func port(_ name: String, _ field: Field) throws(AssemblyFileError) -> PortSpecification {
        var fields = ["port": field]
        if case .mapping = field.node {
            fields = try self.fields(of: field.node, path: field.path, known: ["port", "inside", "protocol"])
        }
        var port = PortSpecification(name: name, inside: try quantity(fields["inside"], Quantity.wholeNumber))
        if try choice(fields["protocol"], PortProtocol.self) == .udp { port.isUDP = true }
        guard let written = fields["port"], let text = try optionalText(written) else { return port }
        let number = text.hasSuffix("/udp") || text.hasSuffix("/tcp") ? String(text.dropLast(4)) : text
        if text.hasSuffix("/udp") { port.isUDP = true }
        guard number != "auto" else { return port }
        let ends = number.split(separator: "-", omittingEmptySubsequences: false)
        if ends.count == 2, let lowest = UInt16(ends[0]), let highest = UInt16(ends[1]) {
            (port.lowest, port.highest) = (Int(lowest), Int(highest))
            return port
        }
        port.number = try? Quantity.wholeNumber(number)
        guard port.number != nil else {
            throw complaint(
                about: written, "\"\(text)\" is no port; write a number, auto, 53/udp, or {port: 8080, inside: 80}")
        }
        return port
    }

    private func binding(_ component: String, _ field: Field) throws(AssemblyFileError) -> Binding {
        guard let text = try optionalText(field) else { return Binding(component: component) }
        if let reaction = Binding.Reaction(rawValue: text) { return Binding(component: component, onChange: reaction) }
        return Binding(component: component, onChange: .signal, signal: text)
    }

    private func updateRule(_ field: Field, ofJob isJob: Bool) throws(AssemblyFileError) -> UpdateRule {
        let fields = try fields(
            of: field.node, path: field.path,
            known: ["max-unavailable", "healthy-within", "stable-for", "linger", "order", "finish-within"])
        var rule = UpdateRule()
        if isJob { rule.healthyWithinMilliseconds = UpdateRule.defaultJobMilliseconds }
        rule.stableForMilliseconds = try quantity(fields["stable-for"], Quantity.duration)
        rule.maxUnavailable = try quantity(fields["max-unavailable"], Quantity.wholeNumber) ?? rule.maxUnavailable
        rule.healthyWithinMilliseconds =
            try quantity(fields["healthy-within"], Quantity.duration) ?? rule.healthyWithinMilliseconds
        rule.lingerMilliseconds = try quantity(fields["linger"], Quantity.duration) ?? rule.lingerMilliseconds
        rule.order = try choice(fields["order"])
        rule.finishWithinMilliseconds = try quantity(fields["finish-within"], Quantity.duration)
        return rule
    }
}
