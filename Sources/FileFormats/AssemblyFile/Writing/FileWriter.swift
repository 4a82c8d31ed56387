import LaunchModel
import SecretRedaction

/// Writes a specification's values as an assembly's file, for a revision whose own file is missing or may not be shown.
///
/// It cannot know where an input stood, and does not guess. A value that contains a secret becomes, as a whole, a
/// secret input of its own. Defaults are left out.
package struct FileWriter {
    typealias Entries = [(String, YAMLText?)]

    /// A written file, with the values that its text leaves out.
    package struct File {
        package var text: String
        /// The specification's inputs that are secret or contain a secret.
        var withheld: [String: String]
        /// The inputs that stand for whole values.
        package var added: [String: String]
    }

    private let specification: AssemblySpecification
    private let filter: SecretFilter

    package init(_ specification: AssemblySpecification) {
        self.specification = specification.withoutAutomaticBackups
        filter = SecretFilter(SecretInputs.values(of: [specification]))
    }

    package func file() -> File {
        var added: [String: String] = [:]
        let sections: Entries = [
            ("names", specification.components.contains { $0.hasNames == true } ? .text("true") : nil),
            ("cross-networks", specification.components.compactMap(\.crossesNetworks).first.map { .text("\($0)") }),
            ("own-addresses", specification.components.compactMap(\.findsOwnAddress).first.map { .text("\($0)") }),
            ("keep-revisions", number(specification.keepRevisions)),
            ("components", group(specification.components.map { ($0.name, .mapping(entries(of: $0))) })),
            ("policies", named(specification.policies) { ($0.name, policy($0)) }),
        ]
        let body = YAMLText.mapping(sections).resolvingValues { path, value in
            guard filter.hide(value) != value else { return Self.escaped(value) }
            var name = String(path.dropFirst().joined(separator: "-").map { Self.isInName($0) ? $0 : "_" })
            while specification.inputs[name] != nil || added[name] != nil { name += "_" }
            added[name] = value
            return "${\(name)}"
        }
        let withheld = specification.inputs.filter { filter.hide($0.value) != $0.value }
        let inputs: Entries =
            specification.inputs.sorted { $0.key < $1.key }.map {
                (
                    $0.key,
                    input(withheld[$0.key] == nil ? $0.value : nil, isSecret: specification.declaredSecrets?[$0.key])
                )
            } + added.keys.sorted().map { ($0, input(nil, isSecret: true)) }
        let head = YAMLText.mapping([("name", .text(specification.name)), ("inputs", group(inputs))])
        return File(text: document(head) + document(body), withheld: withheld, added: added)
    }

    package func text(of one: Policy) -> String {
        let file = YAMLText.mapping([("policies", .mapping([(one.name, policy(one))]))])
        return document(file.resolvingValues { _, value in Self.escaped(filter.hide(value)) })
    }

    private func document(_ mapping: YAMLText) -> String { mapping.lines.map { $0 + "\n" }.joined() }

    private func input(_ defaultValue: String?, isSecret: Bool?) -> YAMLText {
        guard let isSecret else { return defaultValue.map(YAMLText.text) ?? .null }
        return .mapping([("default", defaultValue.map(YAMLText.text)), ("secret", .text("\(isSecret)"))])
    }

    private static func escaped(_ value: String) -> String { value.replacing("${", with: "$${") }

    private static func isInName(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber || character == "-")
    }

    // MARK: Components

    private func entries(of own: ComponentSpecification) -> Entries {
        let mounts = named(own.container?.mounts) { mount in
            let isWritable = mount.isWritable == true ? YAMLText.text("true") : nil
            let source: Entries = [
                ("file", value(mount.file)), ("variable", value(mount.variable)), ("volume", value(mount.volume)),
                ("node", value(mount.nodePath)),
            ]
            let rights: Entries = [
                ("writable", isWritable), ("mode", mount.mode.map { .text("0" + String($0, radix: 8)) }),
                ("uid", number(mount.uid)), ("gid", number(mount.gid)),
            ]
            return (mount.path, .mapping(source + rights))
        }
        let exposed = own.container?.exposedPorts ?? own.container?.portsForRoutes ?? []
        let hasOwnNetworks = own.isNamedContainer && own.networks != ComponentSpecification.usualNetworks
        let more: Entries = [
            ("aliases", list(own.aliases ?? [])),
            ("networks", hasOwnNetworks ? list(own.networks ?? []) ?? .list([]) : nil),
            ("expose", names(exposed.map(\.description))),
            ("shm-size", own.container?.sharedMemoryBytes.map { .text("\($0)") }), ("mounts", mounts),
            ("options", own.container?.options.map(options)),
            ("inherit", names(own.container?.inherits?.map(\.rawValue) ?? [])),
        ]
        return run(of: own) + parts(of: own) + more
    }

    private func run(of own: ComponentSpecification) -> Entries {
        let usual = ComponentSpecification(name: own.name, command: "")
        let restart: Entries = [
            ("when", own.isJob == true ? .text(own.restart.when.rawValue) : choice(own.restart.when, unless: .always)),
            (
                "attempts",
                number(own.restart.attempts, unless: own.restart.hasOwnLimit == true ? nil : usual.restart.attempts)
            ),
            ("backoff", duration(own.restart.backoffMilliseconds, unless: usual.restart.backoffMilliseconds)),
        ]
        let place: Entries = [
            ("zone", value(own.requirements.zone)), ("labels", values(own.requirements.labels)),
            ("machine", value(own.requirements.machine)),
        ]
        let built = own.container?.imageBuild
        return [
            ("kind", own.isJob == true ? .text("job") : nil),
            ("image", built == nil ? value(own.container?.image) : nil), ("build", built.map(build)),
            own.command.isEmpty ? ("arguments", list(own.arguments)) : ("command", list([own.command] + own.arguments)),
            ("count", number(own.count)), ("env", environment(of: own)),
            ("working-directory", value(own.workingDirectory)), ("user", value(own.user)), ("restart", group(restart)),
            ("requirements", group(resources(own.requirements.resources) + place)),
            ("depends-on", names(own.dependsOn)), ("only-started", names(own.awaitsStartOf ?? [])),
            ("on-disconnect", choice(own.onDisconnect, unless: usual.onDisconnect)),
            ("ready-after", duration(own.readyAfterMilliseconds, unless: usual.readyAfterMilliseconds)),
            ("stop-grace", duration(own.stopGraceMilliseconds, unless: usual.stopGraceMilliseconds)),
            ("stop-signal", value(own.stopSignal)), ("schedule", own.schedule.map(jobSchedule)),
        ]
    }

    private func jobSchedule(_ own: JobSchedule) -> YAMLText {
        .mapping([
            ("cron", .text(own.cron)), ("time-zone", value(own.timeZone)),
            ("overlap", choice(own.overlap, unless: .skip)), ("missed", choice(own.missed, unless: .run)),
            ("timeout", own.timeoutMilliseconds.flatMap { duration($0) }),
        ])
    }

    private func parts(of own: ComponentSpecification) -> Entries {
        let volumes = named(own.volumes) { volume in
            let details: Entries = [
                ("from-image", flag(volume.isFilledFromImage)),
                ("from-folder", volume.content.map { .text($0.reference) }),
                ("read-only", flag(volume.isReadOnly)), ("shared", flag(volume.isShared)),
                ("named", flag(volume.isNamed)), ("copy", flag(volume.isCopy)),
            ]
            let isShort = details.allSatisfy { $0.1 == nil }
            return (
                volume.name, isShort ? value(volume.path) ?? .null : .mapping([("path", value(volume.path))] + details)
            )
        }
        let secrets = named(own.secrets) { ($0.variable, .mapping([($0.source.rawValue, value($0.location))])) }
        let binds = named(own.binds) { ($0.component, .text($0.signal ?? $0.onChange.rawValue)) }
        let ports = named(own.ports) { port in
            let free = port.choices.map { "\($0.lowerBound)-\($0.upperBound)" } ?? "auto"
            let outside = YAMLText.text((port.number.map(String.init) ?? free) + (port.isUDP == true ? "/udp" : ""))
            return (
                port.name,
                port.inside == nil ? outside : .mapping([("port", outside), ("inside", number(port.inside))])
            )
        }
        return [
            ("network", own.container.flatMap { $0.network == .host ? nil : .text($0.writtenNetwork) }),
            ("pull", own.container?.imageBuild == nil ? choice(own.container?.pull, unless: .missing) : nil),
            ("limits", group(resources(own.limits))), ("ports", ports),
            ("health", own.health.map { .mapping(check($0)) }), ("primary", own.primary.map(primary)),
            ("offer", own.offer.map(offer)), ("volumes", volumes), ("secrets", secrets), ("binds", binds),
            ("files", own.files.map { .text($0.reference) }), ("update", own.update.map(update)),
            ("backup", own.declinesBackup == true ? .text(FileReader.declined) : own.backup.map(backup)),
            ("archive", own.archive.map(archive)), ("routes", own.writtenRoutes.map { .list($0.map(route)) }),
        ]
    }

    private func options(_ own: ContainerOptions) -> YAMLText {
        let single: Entries = [
            ("hostname", value(own.hostname)), ("init", flag(own.hasInit)), ("read-only", flag(own.isReadOnly)),
            ("privileged", flag(own.isPrivileged)), ("pids-limit", number(own.pidsLimit)),
            ("no-scratch", flag(own.hasNoScratch)), ("cpu-shares", number(own.cpuShares)),
            ("tmpfs", values(own.tmpfs ?? [:])), ("sysctls", values(own.sysctls ?? [:])),
            ("ulimits", named(own.ulimits) { ($0.name, .text("\($0.soft):\($0.hard)")) }),
        ]
        let process: Entries = [
            ("tty", flag(own.hasTerminal)), ("stdin-open", flag(own.keepsInputOpen)),
            ("post-start", own.postStart.map { .list($0.map(hook)) }),
            ("pre-stop", own.preStop.map { .list($0.map(hook)) }),
        ]
        let lists: Entries = ContainerOptions.lists.map { ($0.name, list(own[keyPath: $0.path] ?? [])) }
        return .mapping(single + lists + process)
    }

    private func hook(_ own: ContainerHook) -> YAMLText {
        .mapping([
            ("command", list(own.command)), ("user", value(own.user)),
            ("working-directory", value(own.workingDirectory)), ("env", values(own.environment ?? [:])),
            ("privileged", flag(own.isPrivileged)),
        ])
    }

    private func build(_ own: ImageBuild) -> YAMLText {
        let contexts = named(own.contexts) { context in
            let named =
                context.image.map { FileReader.imagePrefix + $0 }
                ?? context.component.map { FileReader.servicePrefix + $0 }
            return (context.name, context.folder.map { .text($0.reference) } ?? value(named) ?? .null)
        }
        return .mapping([
            ("context", .text(own.context.reference)),
            ("dockerfile", own.dockerfile == "Dockerfile" ? nil : value(own.dockerfile)),
            ("target", value(own.target)), ("args", values(own.args ?? [:])), ("inline", value(own.inline)),
            ("contexts", contexts), ("secrets", values(own.secretTexts ?? [:])), ("pull", flag(own.pulls)),
        ])
    }

    private func backup(_ own: BackupSpecification) -> YAMLText {
        func secret(_ name: String?) -> YAMLText? { name.map { .mapping([("secret", .text($0))]) } }
        let keep: Entries = own.keep.sorted { $0.key < $1.key }.map { ($0.key, .text("\($0.value)")) }
        let volumes: Entries = (own.volumes ?? []).map { ($0.name, $0.copy.map(YAMLText.text) ?? .null) }
        let place: Entries = [
            ("schedule", .text(own.schedule)), ("time-zone", value(own.timeZone)),
            ("to", value(own.isOptional == true ? FileReader.automatic : own.to)),
            ("password", secret(own.isOffsite ? nil : own.password)), ("access-key", secret(own.accessKey)),
            ("secret-key", secret(own.secretKey)), ("region", value(own.region)),
        ]
        let work: Entries = [
            ("before", list(own.before ?? [])), ("timeout", duration(own.timeoutMilliseconds)), ("keep", group(keep)),
            ("verify", .text("\(own.verify)%")), ("volumes", group(volumes)),
        ]
        return .mapping(place + work)
    }

    private func archive(_ own: ArchiveRule) -> YAMLText {
        .mapping([("to", .text(own.place?.rawValue ?? FileReader.automatic)), ("reads", value(own.reads))])
    }

    private func primary(_ own: PrimaryRule) -> YAMLText {
        let rest: Entries = [
            ("hand-over", list(own.handOver ?? [])), ("hand-over-within", duration(own.handOverWithinMilliseconds)),
            ("rebuild-after", duration(own.rebuildAfterMilliseconds)),
        ]
        return .mapping(check(own.check, usualInterval: PrimaryRule.usualIntervalMilliseconds) + rest)
    }

    private func offer(_ own: Offer) -> YAMLText {
        let variables: Entries = (own.environment ?? [:]).sorted(by: <).map { ($0.key, .template($0.value)) }
        return .mapping([
            ("env", group(variables)), ("organisations", .list((own.organisations ?? []).map { .text($0) })),
        ])
    }

    private func check(_ own: HealthCheck, usualInterval: Int64? = nil) -> Entries {
        let usual = HealthCheck(own.kind)
        let target: Entries =
            switch own.kind {
            case .command: [("command", list(own.command ?? []))]
            case .http: [("http", value(own.path) ?? .null), ("port", value(own.port))]
            case .tcp: [("tcp", value(own.port) ?? .null)]
            }
        let times: Entries = [
            ("interval", duration(own.intervalMilliseconds, unless: usualInterval ?? usual.intervalMilliseconds)),
            ("timeout", duration(own.timeoutMilliseconds, unless: usual.timeoutMilliseconds)),
            ("threshold", number(own.threshold, unless: usual.threshold)),
            ("grace", duration(own.graceMilliseconds, unless: usual.graceMilliseconds)),
        ]
        return target + [("host", value(own.host)), ("headers", values(own.headers ?? [:]))] + times
    }

    private func update(_ own: UpdateRule) -> YAMLText {
        .mapping([
            ("max-unavailable", number(own.maxUnavailable)),
            ("healthy-within", duration(own.healthyWithinMilliseconds)),
            ("stable-for", own.stableForMilliseconds.flatMap { duration($0) }),
            ("linger", duration(own.lingerMilliseconds)), ("order", own.order.map { .text($0.rawValue) }),
            ("finish-within", own.finishWithinMilliseconds.flatMap { duration($0) }),
        ])
    }

    private func resources(_ own: Resources) -> Entries {
        let memory = own.memoryBytes % (1 << 20) == 0 ? "\(own.memoryBytes >> 20)MiB" : "\(own.memoryBytes)"
        return [
            ("cores", own.millicores == 0 ? nil : .text(decimal(Double(own.millicores) / 1_000))),
            ("memory", own.memoryBytes == 0 ? nil : .text(memory)),
        ]
    }

    // MARK: Policies

    private func policy(_ own: Policy) -> YAMLText {
        .mapping([
            ("components", names(own.components)), ("scale", own.scale.map(scale)), ("heal", own.heal.map(heal)),
            (own.place?.kind.rawValue ?? "", value(own.place?.by)),
        ])
    }

    private func scale(_ own: ScaleRule) -> YAMLText {
        let target = own.target.map { YAMLText.text(decimal($0) + (own.isPercent == true ? "%" : "")) }
        return .mapping([
            ("metric", value(own.metric)), ("target", target), ("minimum", number(own.minimum)),
            ("maximum", number(own.maximum)), ("window", duration(own.windowMilliseconds)),
            ("up-cooldown", duration(own.upCooldownMilliseconds)),
            ("down-cooldown", duration(own.downCooldownMilliseconds)),
            ("grace", duration(own.graceMilliseconds)), ("schedules", own.schedules.map { .list($0.map(schedule)) }),
        ])
    }

    private func schedule(_ own: ScaleRule.Schedule) -> YAMLText {
        .mapping([
            ("from", .text(own.from)), ("until", .text(own.until)), ("days", names(own.days ?? [])),
            ("time-zone", value(own.timeZone)), ("minimum", number(own.minimum)), ("maximum", number(own.maximum)),
        ])
    }

    private func heal(_ own: HealRule) -> YAMLText {
        .mapping([
            ("after", duration(own.afterMilliseconds)), ("restarts", number(own.restarts)),
            ("replacements", number(own.replacements)), ("brake", .text("\(own.brakePercent)%")),
        ])
    }

    // MARK: Values

    func flag(_ isSet: Bool?) -> YAMLText? { isSet == true ? .text("true") : nil }

    func value(_ text: String?) -> YAMLText? { text.map(YAMLText.value) }

    func values(_ texts: [String: String]) -> YAMLText? {
        group(texts.sorted { $0.key < $1.key }.map { ($0.key, value($0.value)) })
    }

    func environment(of own: ComponentSpecification) -> YAMLText? {
        let templated = Set(own.templatedVariables ?? [])
        let variables = own.environment.sorted { $0.key < $1.key }
        return group(variables.map { ($0.key, templated.contains($0.key) ? .template($0.value) : value($0.value)) })
    }

    func named<Part>(_ parts: [Part]?, _ entry: (Part) -> (String, YAMLText?)) -> YAMLText? {
        group(parts?.map(entry) ?? [])
    }

    func group(_ entries: Entries) -> YAMLText? { YAMLText.mapping(entries).unlessEmpty }
    func list(_ texts: [String]) -> YAMLText? { YAMLText.list(texts.compactMap(value)).unlessEmpty }
    func names(_ names: [String]) -> YAMLText? { YAMLText.list(names.map { .text($0) }).unlessEmpty }
    func decimal(_ number: Double) -> String { Int64(exactly: number).map { "\($0)" } ?? "\(number)" }

    func number(_ number: Int?, unless usual: Int? = nil) -> YAMLText? {
        number == usual ? nil : number.map { .text("\($0)") }
    }

    func duration(_ milliseconds: Int64, unless usual: Int64? = nil) -> YAMLText? {
        guard milliseconds != usual else { return nil }
        let units: [(milliseconds: Int64, name: String)] = [(3_600_000, "h"), (60_000, "m"), (1_000, "s")]
        let unit = units.first { milliseconds.isMultiple(of: $0.milliseconds) } ?? (1, "ms")
        return .text(milliseconds == 0 ? "0s" : "\(milliseconds / unit.milliseconds)\(unit.name)")
    }

    func choice<Choice: RawRepresentable<String>>(_ own: Choice?, unless usual: Choice) -> YAMLText? {
        own?.rawValue == usual.rawValue ? nil : own.map { .text($0.rawValue) }
    }
}
