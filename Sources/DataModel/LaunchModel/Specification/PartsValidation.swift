/// Checks the optional parts of a component.
extension ComponentSpecification {
    /// The most volumes, secrets or bindings of one component.
    public static let maximumParts = 64
    /// The most ports of one component.
    public static let maximumPorts = 512

    func checkParts() throws(SpecificationComplaint) {
        try checkContainer()
        try checkNetwork()
        try checkLimits()
        try checkPorts()
        if let health { try check(health, as: "health") }
        try checkPrimary()
        try checkOffer()
        try checkVolumes()
        try checkBackup()
        try checkArchive()
        try checkSecrets()
        try checkBindings()
        try checkContainerParts()
        try checkNames()
        try checkTemplates()
        try checkUpdate()
        try require(
            isJob != true || restart.when != .always, "restart",
            "a job that is always restarted never completes; write `never` or `on-failure`, or remove `kind: job`")
        for files in ([files] + (volumes ?? []).map(\.content)).compactMap(\.self) {
            let isDigest =
                files.digest.utf8.count == 64 && files.digest.utf8.allSatisfy("0123456789abcdef".utf8.contains)
            try require(isDigest && files.bytes >= 0, "files", "the digest or size is invalid; launch with megam")
        }
    }

    func require(_ holds: Bool, _ field: String, _ text: @autoclosure () -> String) throws(SpecificationComplaint) {
        if !holds { throw SpecificationComplaint(component: name, field: field, text()) }
    }

    func requireDistinct(_ names: [String], _ field: String, atMost most: Int = maximumParts)
        throws(SpecificationComplaint)
    {
        try require(names.count <= most, field, "a component has at most \(most) of them")
        var seen: Set<String> = []
        for name in names { try require(seen.insert(name).inserted, field, "\(name) is there twice; remove one") }
    }

    func requireDuration(_ milliseconds: Int64, atLeast least: Int64, _ field: String)
        throws(SpecificationComplaint)
    {
        try require(
            (least...Self.longestMilliseconds).contains(milliseconds), field, "must be between \(least)ms and a day")
    }

    private func checkContainer() throws(SpecificationComplaint) {
        guard let container else {
            return try require(kind != .container, "image", "is missing; a container needs one, such as nginx:1.27")
        }
        try require(kind == .container, "kind", "a component with an image is a container; remove `kind` or `image`")
        let isPlain = container.image.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "._-/:@[]".contains($0))
        }
        let hasSoundParts = container.image.split(separator: "/", omittingEmptySubsequences: false)
            .allSatisfy { !$0.isEmpty && !$0.hasPrefix(".") }
        try require(
            isPlain && hasSoundParts && container.image.utf8.count <= 512, "image",
            "\"\(container.image)\" is no image; write [HOST/]NAME[:TAG] or NAME@sha256:DIGEST")
        try require(
            container.pin.map { ContainerSpecification.isDigest($0) && container.isPinnable } ?? true, "image",
            "its pinned build must be sha256: and 64 hexadecimal digits, for a tag without `pull: always`")
        if let text = container.imageBuild?.complaint { try require(false, "build", text) }
        try require(
            processLimits == nil, "limits", "are those of a process, and this is a container; launch with megam")
    }

    private func checkLimits() throws(SpecificationComplaint) {
        try require(
            limits.millicores == 0 || (10...1_000_000_000).contains(limits.millicores), "limits.cores",
            "must be between 0.01 and a million")
        try require(
            limits.memoryBytes == 0 || ((6 << 20)...(1 << 60)).contains(limits.memoryBytes), "limits.memory",
            "must be between 6MiB and an exbibyte; a number without a unit counts bytes")
    }

    private func checkPorts() throws(SpecificationComplaint) {
        try requireDistinct(ports?.map(\.name) ?? [], "ports", atMost: Self.maximumPorts)
        func text(_ number: Int?, _ port: PortSpecification) -> String? {
            number.map { port.isUDP == true ? "\($0)/udp" : "\($0)" }
        }
        try requireDistinct(ports?.compactMap { text($0.number, $0) } ?? [], "ports", atMost: Self.maximumPorts)
        if hasNames == true, container?.network != .bridge {
            try requireDistinct(
                ports?.compactMap { text($0.inside ?? $0.number, $0) } ?? [], "ports", atMost: Self.maximumPorts)
        }
        for port in ports ?? [] {
            let field = "ports.\(port.name)"
            try require(
                Names.complaint(about: port.name) == nil && port.name.contains(where: \.isLetter), field,
                "a port needs a name of lower-case letters, digits and hyphens: write `http: 8080` or `http: auto`")
            try require(
                (port.lowest ?? port.highest) == nil || (port.choices != nil && port.number == nil), field,
                "a range must lie between 1 and 65535, with its lower end first")
            for case let number? in [port.number, port.inside] {
                try require((1...65_535).contains(number), field, "\(number) is not between 1 and 65535")
            }
            try require(
                port.inside == nil || container?.network == .bridge || hasNames == true, "\(field).inside",
                "needs a container with `network: bridge`, or `names: true` at the top of the file")
        }
    }

    /// - Parameter owner: the field that has the check.
    func check(_ health: HealthCheck, as owner: String) throws(SpecificationComplaint) {
        if health.kind == .command {
            let words = health.command ?? []
            try require(
                words.first?.isEmpty == false && !words.contains(where: \.hasNul), "\(owner).command",
                "needs a program to run, without the character NUL")
        } else {
            let names = ports?.map(\.name) ?? []
            let isKnown = health.port.map { names.contains($0) || (1...65_535).contains(Int($0) ?? 0) }
            try require(
                isKnown ?? !names.isEmpty, health.kind == .tcp ? "\(owner).tcp" : "\(owner).port",
                "must be a number from 1 to 65535, or the name of one of the component's `ports`"
                    + (names.isEmpty ? ", and it has none" : ": \(names.joined(separator: ", "))"))
            let checked = ports?.first { health.port == nil || $0.name == health.port }
            try require(
                checked?.isUDP != true, health.kind == .tcp ? "\(owner).tcp" : "\(owner).port",
                "the port \(checked?.name ?? "") is UDP; name a TCP port, or check by `command`")
        }
        if let path = health.path {
            try require(
                path.hasPrefix("/") && path.utf8.allSatisfy { (0x21...0x7E).contains($0) }, "\(owner).http",
                "\"\(path)\" must be a path such as /health, in ASCII and without spaces; `port` names the port")
        }
        try checkRequest(of: health, as: owner)
        try requireDuration(health.intervalMilliseconds, atLeast: 100, "\(owner).interval")
        try requireDuration(health.timeoutMilliseconds, atLeast: 1, "\(owner).timeout")
        try requireDuration(health.graceMilliseconds, atLeast: 0, "\(owner).grace")
        try require((1...1_000).contains(health.threshold), "\(owner).threshold", "must be between 1 and 1000")
    }

    /// Refuses any text that could end its header, or change how the request is framed.
    private func checkRequest(of health: HealthCheck, as owner: String) throws(SpecificationComplaint) {
        if let host = health.host {
            try require(health.kind != .command, "\(owner).host", "belongs to `http` or `tcp`; remove it")
            try require(
                host.consists(ofLettersDigitsAnd: "-._:[]") && host.utf8.count <= 260, "\(owner).host",
                "\"\(host)\" must be a name or an address, such as shop.example.com, without a scheme or a path")
        }
        guard let headers = health.headers else { return }
        try require(health.kind == .http, "\(owner).headers", "belongs to `http`; remove it")
        try requireDistinct(headers.keys.map { $0.lowercased() }.sorted(), "\(owner).headers")
        for (name, value) in headers.sorted(by: { $0.key < $1.key }) {
            let field = "\(owner).headers.\(name)"
            try require(
                name.consists(ofLettersDigitsAnd: "!#$%&'*+-.^_`|~") && name.utf8.count <= 256, field,
                "a header needs a name of at most 256 letters, digits and hyphens, such as X-Forwarded-Proto")
            try require(
                !["connection", "content-length", "transfer-encoding", "upgrade"].contains(name.lowercased()), field,
                "the agent decides this header; remove it")
            try require(name.lowercased() != "host" || health.host == nil, field, "is also set by `host`; remove one")
            // The message does not quote the value, which may be a password.
            try require(
                value.utf8.count <= 4_096 && value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }, field,
                "must be one line of at most 4096 bytes, without control characters")
        }
    }

    private func checkVolumes() throws(SpecificationComplaint) {
        try requireDistinct(volumes?.map(\.name) ?? [], "volumes")
        try requireDistinct(volumes?.compactMap(\.path) ?? [], "volumes")
        for volume in volumes ?? [] {
            let field = "volumes.\(volume.name)"
            try require(
                Names.complaint(about: volume.name) == nil, field,
                "a volume needs a name of lower-case letters, digits and hyphens: write [data], or `data: /PATH` "
                    + "for a container")
            try require(
                volume.isReadOnly != true || kind == .container, "\(field).read-only",
                "only a container's volume can be read-only; remove it")
            guard let path = volume.path else { continue }
            try require(
                kind == .container, field,
                "only a container has a path for a volume; a process reads MEGAM_VOLUME_\(Names.variable(volume.name))")
            try require(path.hasPrefix("/") && path != "/" && !path.hasNul, field, "must be an absolute path below /")
        }
    }

    private func checkSecrets() throws(SpecificationComplaint) {
        try requireDistinct(secrets?.map(\.variable) ?? [], "secrets")
        for secret in secrets ?? [] {
            let (variable, field) = (secret.variable, "secrets.\(secret.variable)")
            try require(
                !variable.isEmpty && !variable.contains("=") && !variable.hasNul && !variable.hasPrefix("MEGAM_")
                    && variable != "GULP_RUN", field, "choose a variable without `=` that does not begin with MEGAM_")
            try require(environment[variable] == nil, field, "is also set in `env`; remove it there")
            try require(!secret.location.isEmpty && !secret.location.hasNul, field, "must name a file or a key")
            try require(
                secret.source == .key || secret.location.hasPrefix("/"), "\(field).file",
                "must be an absolute path on the node")
        }
    }

    private func checkBindings() throws(SpecificationComplaint) {
        try requireDistinct(binds?.map(\.component) ?? [], "binds")
        for binding in binds ?? [] {
            try require(
                binding.ownProvider != nil || binding.foreign != nil, "binds.\(binding.component)",
                "write COMPONENT.ASSEMBLY, or in another organisation COMPONENT.ASSEMBLY.ORGANISATION, in at most 63 characters"
            )
            guard let signal = binding.signal else { continue }
            try require(
                StopSignal.number(of: signal) != nil, "binds.\(binding.component)",
                "\"\(signal)\" must be restart, ignore or a signal such as SIGHUP")
        }
    }

    private func checkUpdate() throws(SpecificationComplaint) {
        guard let update else { return }
        try require(
            (0...AssemblySpecification.maximumInstances).contains(update.maxUnavailable), "update.max-unavailable",
            "must be between 0 and \(AssemblySpecification.maximumInstances)")
        try require(
            update.maxUnavailable > 0 || !stopsFirst, "update.max-unavailable",
            "must be at least 1: with a volume, a fixed port or `on-disconnect: stop` the old run stops first")
        try require(
            update.order != .startFirst || !stopsFirst || allowsStandIn, "update.order",
            "two runs can overlap only if all volumes are `shared` and fixed ports are on a bridge, and not for a job, "
                + "an own machine or `on-disconnect: stop`; remove it")
        try requireDuration(update.finishWithinMilliseconds ?? 0, atLeast: 0, "update.finish-within")
        try requireDuration(update.healthyWithinMilliseconds, atLeast: 1, "update.healthy-within")
        try requireDuration(update.lingerMilliseconds, atLeast: 0, "update.linger")
        try requireDuration(update.stableForMilliseconds ?? 0, atLeast: 0, "update.stable-for")
    }
}
