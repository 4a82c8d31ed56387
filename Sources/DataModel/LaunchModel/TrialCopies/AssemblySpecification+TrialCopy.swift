/// Says how a revision of a copy uses the original's archive.
public enum ArchiveUse: Hashable, Sendable {
    /// Its volumes begin empty, or come from backups.
    case none
    /// It reads the archive, and keeps only the data of these clients.
    case restoring(clients: [String])
    /// It has that data, and no access to the archive any more.
    case restored(clients: [String])
}

extension AssemblySpecification {
    /// Returns the specification that a trial runs in place of this one. docs/reference/volumes.md lists the differences.
    ///
    /// Equal components give equal copies, so an update of the copy replaces the runs that production's would.
    public func trialCopy(in id: TrialID, archive: ArchiveUse) -> AssemblySpecification {
        var copy = AssemblySpecification(name: id.name(ofCopyOf: name), inputs: inputs, components: [])
        copy.givenInputs = givenInputs
        copy.declaredSecrets = declaredSecrets
        copy.outputs = outputs
        let places = secretPlaces(in: id)
        for var component in componentsOfCopy {
            component.moveSecrets(to: places, latch: TrialContract.latch(of: copy.name))
            component.useArchive(of: name, archive)
            component.freePorts()
            component.withdrawFromProduction()
            copy.components.append(component)
        }
        return copy
    }

    /// The names of the stored secrets that open its backups. No copy gets them.
    package var backupSecrets: Set<String> {
        var names: Set<String> = []
        for case let backup? in components.map(\.backup) {
            let named: [String?] = [backup.password, backup.accessKey, backup.secretKey]
            names.formUnion(named.compactMap(\.self))
        }
        return names
    }

    /// The use of the archive in the next revision of this copy.
    package var laterArchiveUse: ArchiveUse {
        for component in components where component.startsFromArchive {
            let clients = component.environment[TrialContract.clientsVariable] ?? ""
            return .restored(clients: clients.split(separator: ",").map(String.init))
        }
        return .none
    }

    /// The components that a copy has, with their counts there.
    var componentsOfCopy: [ComponentSpecification] {
        var named: Set<String> = []
        for component in components {
            named.formUnion(component.awaitsStartOf ?? [])
            named.formUnion(component.container?.imageBuild?.usedComponents ?? [])
        }
        let hasOnlySchedules = components.allSatisfy { $0.schedule != nil }
        // This gives a scheduled job the count 0, and a scaled component its minimum.
        var kept = steered(by: nil).components.filter {
            hasOnlySchedules || $0.schedule == nil || named.contains($0.name)
        }
        // Each instance with a backup has data of its own to restore, and needs its own instance of its network's owner.
        var needed: [String: Int] = [:]
        for component in kept where component.backup != nil {
            let members: [String?] = [component.name, component.container?.networkOwner]
            for case let member? in members { needed[member] = max(needed[member] ?? 0, component.count) }
        }
        for (index, component) in kept.enumerated() {
            kept[index].count = min(component.count, max(1, needed[component.name] ?? 0))
        }
        return kept
    }

    /// Returns the copy's key for each secret that it may have, by the original's key.
    private func secretPlaces(in id: TrialID) -> [String: String] {
        let own = "\(Keys.application(name))secrets/"
        let copied = "\(Keys.application(id.name(ofCopyOf: name)))secrets/"
        let withheld = backupSecrets
        let bindings = components.flatMap(\.foreignBindings)
        var places: [String: String] = [:]
        for secret in components.flatMap({ $0.secrets ?? [] }) where secret.location.hasPrefix(own) {
            let secretName = String(secret.location.dropFirst(own.count))
            guard !withheld.contains(secretName) else { continue }
            // A binding's password opens production's database. If `secrets` names that password, point it at the copy's own
            // password for the binding.
            let binding = bindings.first { $0.description == secretName }
            places[secret.location] = copied + (binding?.secretName(in: id) ?? secretName)
        }
        return places
    }
}

extension ComponentSpecification {
    /// A copy gets a quarter of the usual share of a busy CPU.
    private static let mostSharesOfCopy = 256

    /// Whether it is a component of a copy whose data has come from the original's archive.
    package var startsFromArchive: Bool { environment[TrialContract.sourceVariable]?.isEmpty == false }

    /// Whether it is a container of a known database image that nothing copies consistently.
    package var isPlainDatabase: Bool { databaseVolume != nil }

    /// The name of the volume with the files of such a database.
    package var databaseVolume: String? { DatabaseCopy(for: self)?.source }

    /// Points each secret at the copy's key in `places`. A secret without an entry there becomes an empty variable.
    mutating func moveSecrets(to places: [String: String], latch: SecretReference) {
        var moved: [SecretReference] = []
        var emptied: Set<String> = []
        for secret in secrets ?? [] {
            if secret.source == .key, let place = places[secret.location] {
                moved.append(SecretReference(variable: secret.variable, source: .key, location: place))
            } else {
                emptied.insert(secret.variable)
                environment[secret.variable] = ""
            }
        }
        secrets = moved + [latch]
        for variable in templatedVariables ?? [] where !emptied.isEmpty {
            let template = EnvironmentTemplate(environment[variable] ?? "")
            let value = template.expanded { (reference: EnvironmentTemplate.Reference) -> String in
                let isSecret = reference.source == EnvironmentTemplate.secrets && binding(of: reference) == nil
                return isSecret && emptied.contains(reference.field) ? "" : reference.description
            }
            environment[variable] = value
        }
    }

    mutating func useArchive(of original: String, _ use: ArchiveUse) {
        let canRestore = restoresIntoCopies && hasArchive
        archive = nil
        if environment[TrialContract.sourceVariable] != nil { environment[TrialContract.sourceVariable] = "" }
        guard canRestore else { return }
        switch use {
        case .none: return
        case .restoring(let clients), .restored(let clients):
            environment[TrialContract.sourceVariable] = original
            environment[TrialContract.clientsVariable] = clients.joined(separator: ",")
        }
        if case .restoring = use { archive = ArchiveRule(place: .offsite, reads: original) }
    }

    /// Lets the agent choose the numbers at the node's address. Those inside the container stay.
    mutating func freePorts() {
        let fixed = (ports ?? []).filter { $0.isUDP != true && $0.number != nil }
        // A check may name a port by the number that it loses here.
        func renamed(_ port: String?) -> String? {
            guard let number = port.flatMap({ Int($0) }) else { return port }
            return fixed.first { $0.number == number }?.name ?? port
        }
        let checked = renamed(health?.port)
        let checkedForPrimary = renamed(primary?.check.port)
        health?.port = checked
        primary?.check.port = checkedForPrimary
        let all: [PortSpecification]? = ports?.map { port in
            var free = PortSpecification(name: port.name, inside: port.inside ?? port.number ?? port.lowest)
            free.isUDP = port.isUDP
            return free
        }
        ports = all
    }

    /// Drops the fields by which it would serve visitors, write backups or claim capacity.
    mutating func withdrawFromProduction() {
        for variable in PreviewContract.variables { environment[variable] = nil }
        routes = nil
        schedule = nil
        backup = nil
        declinesBackup = true
        requirements = Requirements(labels: requirements.labels)
        // An update must stop the old run first: a trial has only one node, and a node cannot hold two runs of an instance.
        if var rule = update {
            rule.maxUnavailable = max(1, rule.maxUnavailable)
            rule.order = .stopFirst
            rule.lingerMilliseconds = 0
            update = rule
        }
        guard var isolated = container else { return }
        var options = isolated.options ?? ContainerOptions()
        if isolated.hasOwnBridge { options.dns = [TrialContract.nameServer] }
        options.cpuShares = min(options.cpuShares ?? ContainerOptions.usualCPUShares, Self.mostSharesOfCopy)
        isolated.options = options
        isolated.portsForRoutes = nil
        container = isolated
    }
}
