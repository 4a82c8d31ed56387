import AssemblySources
import LaunchModel
import Policy

/// Writes a specification as an assembly's file. It leaves defaults out, and writes `${name}` for a secret input's value.
struct FileWriter {
    private typealias Entries = [(String, YAMLText?)]

    private let specification: AssemblySpecification
    /// The secret inputs, and other inputs that contain a secret.
    let withheld: [String: String]

    init(_ specification: AssemblySpecification) {
        self.specification = specification
        withheld = Redaction.withheld(among: specification.inputs)
    }

    var text: String {
        let inputs: Entries = specification.inputs.sorted { $0.key < $1.key }.map {
            ($0.key, withheld[$0.key] == nil ? .text($0.value) : .null)
        }
        return document([
            ("name", .text(specification.name)), ("inputs", group(inputs)),
            ("components", group(specification.components.map { ($0.name, .mapping(run(of: $0) + parts(of: $0))) })),
            ("policies", named(specification.policies) { ($0.name, policy($0)) }),
        ])
    }

    func text(of one: Policy) -> String { document([("policies", .mapping([(one.name, policy(one))]))]) }

    private func document(_ entries: Entries) -> String { YAMLText.mapping(entries).lines.map { $0 + "\n" }.joined() }

    // MARK: Components

    private func run(of own: ComponentSpecification) -> Entries {
        let usual = ComponentSpecification(name: own.name, command: "")
        let restart: Entries = [
            ("when", choice(own.restart.when, unless: .always)),
            (
                "attempts",
                number(own.restart.attempts, unless: own.restart.hasOwnLimit == true ? nil : usual.restart.attempts)
            ),
            ("backoff", duration(own.restart.backoffMilliseconds, unless: usual.restart.backoffMilliseconds)),
        ]
        let place: Entries = [("zone", value(own.requirements.zone)), ("labels", values(own.requirements.labels))]
        return [
            ("image", value(own.container?.image)),
            own.command.isEmpty ? ("arguments", list(own.arguments)) : ("command", list([own.command] + own.arguments)),
            ("count", number(own.count)), ("env", values(own.environment)),
            ("working-directory", value(own.workingDirectory)), ("user", value(own.user)), ("restart", group(restart)),
            ("requirements", group(resources(own.requirements.resources) + place)),
            ("depends-on", names(own.dependsOn)),
            ("on-disconnect", choice(own.onDisconnect, unless: usual.onDisconnect)),
            ("ready-after", duration(own.readyAfterMilliseconds, unless: usual.readyAfterMilliseconds)),
            ("stop-grace", duration(own.stopGraceMilliseconds, unless: usual.stopGraceMilliseconds)),
            ("stop-signal", value(own.stopSignal)),
        ]
    }

    private func parts(of own: ComponentSpecification) -> Entries {
        let volumes = named(own.volumes) { ($0.name, value($0.path) ?? .null) }
        let secrets = named(own.secrets) { ($0.variable, .mapping([($0.source.rawValue, value($0.location))])) }
        let binds = named(own.binds) { ($0.component, .text($0.signal ?? $0.onChange.rawValue)) }
        let ports = named(own.ports) { port in
            let outside = number(port.number) ?? .text("auto")
            return (
                port.name,
                port.inside == nil ? outside : .mapping([("port", outside), ("inside", number(port.inside))])
            )
        }
        return [
            ("network", choice(own.container?.network, unless: .host)),
            ("pull", choice(own.container?.pull, unless: .missing)),
            ("limits", group(resources(own.container?.limits ?? Resources()))), ("ports", ports),
            ("health", own.health.map(health)), ("volumes", volumes), ("secrets", secrets), ("binds", binds),
            ("files", own.files.map { .text("bundle:\($0.digest)") }), ("update", own.update.map(update)),
        ]
    }

    private func health(_ own: HealthCheck) -> YAMLText {
        let usual = HealthCheck(own.kind)
        let target: Entries =
            switch own.kind {
            case .command: [("command", list(own.command ?? []))]
            case .http: [("http", value(own.path) ?? .null), ("port", value(own.port))]
            case .tcp: [("tcp", value(own.port) ?? .null)]
            }
        let times: Entries = [
            ("interval", duration(own.intervalMilliseconds, unless: usual.intervalMilliseconds)),
            ("timeout", duration(own.timeoutMilliseconds, unless: usual.timeoutMilliseconds)),
            ("threshold", number(own.threshold, unless: usual.threshold)),
            ("grace", duration(own.graceMilliseconds, unless: usual.graceMilliseconds)),
        ]
        return .mapping(target + times)
    }

    private func update(_ own: UpdateRule) -> YAMLText {
        .mapping([
            ("max-unavailable", number(own.maxUnavailable)),
            ("healthy-within", duration(own.healthyWithinMilliseconds)),
            ("linger", duration(own.lingerMilliseconds)),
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

    private func value(_ text: String?) -> YAMLText? {
        guard let text else { return nil }
        if let name = withheld.filter({ $0.value == text }).keys.min() { return .text("${\(name)}") }
        let embedded = withheld.filter { $0.value.utf8.count >= Redaction.shortestEmbedded }
            .sorted { ($1.value.utf8.count, $0.key) < ($0.value.utf8.count, $1.key) }
        var pieces: [(text: String, isInput: Bool)] = [(text, false)]
        for (name, secret) in embedded {
            pieces = pieces.flatMap { piece -> [(text: String, isInput: Bool)] in
                if piece.isInput { return [piece] }
                let parts = Array(piece.text.utf8)[...].pieces(between: Array(secret.utf8))
                return Array(
                    parts.flatMap { [(name, true), (String(decoding: $0, as: UTF8.self), false)] }.dropFirst())
            }
        }
        return .text(pieces.map { $0.isInput ? "${\($0.text)}" : $0.text.replacing("${", with: "$${") }.joined())
    }

    private func values(_ texts: [String: String]) -> YAMLText? {
        group(texts.sorted { $0.key < $1.key }.map { ($0.key, value($0.value)) })
    }

    private func named<Part>(_ parts: [Part]?, _ entry: (Part) -> (String, YAMLText?)) -> YAMLText? {
        group(parts?.map(entry) ?? [])
    }

    private func group(_ entries: Entries) -> YAMLText? { YAMLText.mapping(entries).unlessEmpty }
    private func list(_ texts: [String]) -> YAMLText? { YAMLText.list(texts.compactMap(value)).unlessEmpty }
    private func names(_ names: [String]) -> YAMLText? { YAMLText.list(names.map { .text($0) }).unlessEmpty }
    private func decimal(_ number: Double) -> String { Int64(exactly: number).map { "\($0)" } ?? "\(number)" }

    private func number(_ number: Int?, unless usual: Int? = nil) -> YAMLText? {
        number == usual ? nil : number.map { .text("\($0)") }
    }

    private func duration(_ milliseconds: Int64, unless usual: Int64? = nil) -> YAMLText? {
        milliseconds == usual ? nil : .text(Figures.duration(milliseconds))
    }

    private func choice<Choice: RawRepresentable<String>>(_ own: Choice?, unless usual: Choice) -> YAMLText? {
        own?.rawValue == usual.rawValue ? nil : own.map { .text($0.rawValue) }
    }
}
