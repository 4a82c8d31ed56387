import LaunchModel

/// Finds the settings of one component that do nothing or can never work.
struct ComponentWarnings {
    private static let shells: Set<Substring> = ["sh", "bash", "dash", "ash", "zsh", "ksh"]

    private(set) var all: [SettingWarning] = []
    private let component: ComponentSpecification
    private let written: WrittenFields
    private let path: String

    /// - Parameter isAwaited: whether another component depends on this one, or binds it.
    init(_ component: ComponentSpecification, isAwaited: Bool, written: WrittenFields) {
        self.component = component
        self.written = written
        path = "components.\(component.name)."
        if isAwaited { checkForJob() }
        checkIdleFields()
        checkUpdate()
        checkPorts()
        checkResources()
        checkPowers()
        checkEnvironment()
        checkCommand([component.command] + component.arguments, field: "command", more: "arguments")
        if let words = component.health?.command { checkCommand(words, field: "health.command") }
    }

    private mutating func warn(_ field: String, with related: [String] = [], _ text: String) {
        all.append(SettingWarning(field: path + field, text: text, related: related.map { path + $0 }))
    }

    /// Warns of a field only if the file has it.
    private mutating func warnIfWritten(_ field: String, with related: [String] = [], _ text: String) {
        if written.has(path + field) { warn(field, with: related, text) }
    }

    private mutating func checkPowers() {
        for (field, permission) in component.neededPermissions(assembly: "") where permission == .privileged {
            warn(
                field,
                "gives the container power over its node; in a secure cluster it needs the permission \(permission), "
                    + "which an admin grants by megam organisations grant")
        }
    }

    private mutating func checkForJob() {
        guard component.isJob != true, component.restart.when != .always, component.ports == nil,
            component.health == nil
        else { return }
        warn(
            "restart",
            "others start once this component is running; add `kind: job` if they should wait for exit code 0")
    }

    private mutating func checkIdleFields() {
        if component.isJob == true {
            warnIfWritten("ready-after", "has no effect on a job, which is ready when it has ended with 0; remove it")
        } else if component.health != nil {
            warnIfWritten(
                "ready-after", "has no effect beside `health`; remove it, or give a slow start time by health.grace")
        }
        if component.restart.when == .never {
            for field in ["restart.attempts", "restart.backoff"] {
                warnIfWritten(
                    field, "has no effect, because it is never restarted; write `when: on-failure`, or remove it")
            }
        } else if component.restart.limit == 0 {
            warnIfWritten(
                "restart.backoff", with: ["restart"], "has no effect with `attempts: 0`; remove one of the two")
        }
        if component.stopSignal.flatMap(StopSignal.number) == StopSignal.number(of: "SIGKILL") {
            warnIfWritten(
                "stop-grace", with: ["stop-signal"], "has no effect, because SIGKILL ends a process at once; remove it")
        } else if component.stopGraceMilliseconds == 0 {
            warnIfWritten(
                "stop-signal", with: ["stop-grace"],
                "has no effect, because `stop-grace: 0` kills at once; give it some time")
        }
    }

    private mutating func checkUpdate() {
        guard let update = component.update else { return }
        if component.ports == nil, component.hasNames != true, update.lingerMilliseconds > 0 {
            warnIfWritten("update.linger", "has no effect without `ports`; declare them, or remove it")
        }
        // No warning is needed for `restart: always`, because the engine then adds `ready-after` to a deadline that is too
        // short.
        if component.health == nil, component.ports != nil, component.restart.when != .always,
            update.healthyWithinMilliseconds <= component.readyAfterMilliseconds
        {
            warn(
                "update.healthy-within", with: ["ready-after"],
                "ends before `ready-after`, so every update is rolled back; make it the longer one")
        }
    }

    private mutating func checkPorts() {
        guard let ports = component.ports, let first = ports.first else { return }
        let numbers = ports.compactMap { $0.inside ?? $0.number }
        let remedy =
            component.container?.network == .bridge ? "`\(first.name): {inside: NUMBER}`" : "`\(first.name): NUMBER`"
        if let own = component.environment["PORT"], !numbers.contains(Int(own) ?? 0) {
            warn(
                "env.PORT", with: ["ports"],
                "differs from the port \(first.name), which is checked and published; remove it, since the agent sets PORT, "
                    + "or write \(remedy) under ports")
        } else if let health = component.health, let checked = health.port.flatMap({ Int($0) }), numbers.isEmpty {
            warn(
                health.kind == .tcp ? "health.tcp" : "health.port", with: ["ports"],
                "checks port \(checked), but \(first.name) is published with a number that the agent chooses; "
                    + "listen on $PORT and check \(first.name), or write \(remedy) under ports")
        }
        guard component.container == nil, let user = component.user, user != "root", user != "0" else { return }
        for port in ports where (port.number ?? .max) < 1_024 {
            warn(
                "ports.\(port.name)", with: ["user"],
                "only root may listen below 1024, unless the node allows more; choose a higher port, or remove `user`")
        }
    }

    private mutating func checkResources() {
        let needs = component.requirements.resources
        if (1..<1 << 20).contains(needs.memoryBytes) {
            warn("requirements.memory", "reserves only \(needs.memoryBytes) bytes; write a unit, as in 512MiB")
        }
        if needs.millicores >= 100_000 {
            let cores = needs.millicores / 1_000
            warn("requirements.cores", "needs a node with \(cores) cores; for thousandths of a core write \(cores)m")
        }
        let limits = component.limits
        let pairs = [("cores", limits.millicores, needs.millicores), ("memory", limits.memoryBytes, needs.memoryBytes)]
        for (name, limit, need) in pairs where limit > 0 && limit < need {
            warn(
                "limits.\(name)", with: ["requirements.\(name)"],
                "is below requirements.\(name), so an instance can never use what it reserves; raise it, or reserve less"
            )
        }
    }

    // MARK: Text that expects a shell

    private mutating func checkEnvironment() {
        // A component that also declares `TrialContract.clientsVariable` gets no warning. It follows the contract for
        // archives, which forbids saving a login.
        if component.reachesStoreInCopies, component.environment[TrialContract.clientsVariable] == nil {
            warn(
                "env.\(TrialContract.sourceVariable)",
                "opens the store to this component's trial copies, where a login of production works too; "
                    + "remove it if a secret or a volume may hold one")
        }
        for name in component.environment.keys {
            guard let variable = knownVariable(in: written.texts["\(path)env.\(name)"] ?? "") else { continue }
            warn(
                "env.\(name)",
                "$\(variable) stays as it is written, because nothing expands variables in `env`; "
                    + "set \(name) in a shell: `command: [sh, -c, 'export \(name)=\"…\"; exec …']`")
        }
    }

    private mutating func checkCommand(_ words: [String], field: String, more: String? = nil) {
        // An image's entry point may be a shell.
        guard let program = words.first, !program.isEmpty else { return }
        let related = more.map { [$0] } ?? []
        if ["CMD", "CMD-SHELL"].contains(program) {
            return warn(field, "\(program) is Docker's word, and no program; write [PROGRAM, …] or [sh, -c, \"…\"]")
        }
        if written.texts["\(path)\(field)[0]"]?.contains(" ") == true, words.count == 1 {
            return warn(
                field,
                "the whole text is taken for the program's name; put commas between the words, or remove the brackets")
        }
        let names = words.map { $0.split(separator: "/").last ?? "" }
        if Self.shells.contains(names[0]), words.count > 3, words[1] == "-c", !words[2].contains(where: " $\n".contains)
        {
            return warn(
                field, with: related,
                "the shell runs only the first word after -c; put the whole script in one pair of quotes")
        }
        // These hand their arguments to a shell or an interpreter, or have operators of their own.
        let interpreters: Set<Substring> = ["-c", "-e", "envsubst", "find", "awk", "sed", "ssh", "su", "watch"]
        guard !names.contains(where: { Self.shells.contains($0) || interpreters.contains($0) }) else { return }
        let texts = ([field] + related).flatMap { field in
            ([""] + words.indices.map { "[\($0)]" }).compactMap { written.texts[path + field + $0] }
        }
        let sign = texts.first { ["&&", "||", "|", ">", ">>", "2>&1"].contains($0) }
        if let word = texts.lazy.compactMap(knownVariable).first.map({ "$\($0)" }) ?? sign {
            warn(field, "\(word) reaches the program as it is written, because no shell runs; write `[sh, -c, \"…\"]`")
        }
    }

    /// Returns the first `$NAME` that the component's environment has. Other dollar signs are likely meant as they are.
    private func knownVariable(in text: String) -> String? {
        let prefixes = ["MEGAM_"] + (component.binds ?? []).map { Names.variable($0.component) + "_" }
        let pieces = text.split(separator: "$", omittingEmptySubsequences: false)
        for (index, piece) in pieces.enumerated().dropFirst() {
            // `${name}` is an input, and `$${NAME}` stands for a shell's `${NAME}`.
            let isEscaped = piece.hasPrefix("{") && index > 1 && pieces[index - 1].isEmpty
            let name = String(piece.dropFirst(isEscaped ? 1 : 0).prefix { $0.isLetter || $0.isNumber || $0 == "_" })
            let isSet =
                ["PORT", "PATH", "HOME", "USER"].contains(name) || prefixes.contains(where: name.hasPrefix)
                || component.environment[name] != nil || component.secrets?.contains { $0.variable == name } == true
            if isSet { return name }
        }
        return nil
    }
}
