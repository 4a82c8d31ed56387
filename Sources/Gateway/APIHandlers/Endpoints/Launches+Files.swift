import APIRequests
import AgentClient
import AssemblySources
import Deployments
import EtcdClient
import LaunchModel
import MessageQueues
import Operations
import REST
import SecretRedaction

/// The routes that take an assembly's file.
extension Launches {
    var fileRoutes: [Route] {
        let access = Route.Access.role(.operator)
        let routes: [Route] = [
            .json(.post, "/v2/check", "Checks a file, and lists its inputs.", body: NextFile.self, handler: check)
                .unaudited(),
            .json(.post, "/v2/convert", "Translates a compose file.", body: Upload.self, handler: convert).unaudited(),
            .json(
                .post, "/v2/plan", "Shows what a launch or an update would do.", access: access, body: NextFile.self,
                handler: plan
            ).unaudited(),
            .json(
                .post, "/v2/assemblies", "Launches an assembly.", access: access, body: Upload.self, status: 201,
                handler: launchUpload),
            .json(
                .put, "/v2/assemblies/{name}", "Updates an assembly.", access: access, parameters: [Parameters.name],
                body: NextFile.self, handler: update
            ).conditional()
                .described("Without a file, it reads the kept one with the given `inputs`."),
        ]
        return routes.map { $0.limitingBody(to: Upload.maximumBodyBytes) }
    }

    /// Sends an assembly's files to the agents, and stores it.
    ///
    /// - Parameter organisation: nil for that of a limited key, `default`, or the only one in which the caller operates.
    public func launch(_ loaded: LoadedAssembly, organisation: String?, as caller: Caller) async throws -> Launched {
        let caller = try caller.about(loaded.specification.name)
        let (specification, organisation) = (loaded.specification, try await choose(organisation, for: caller))
        try requireAvailable(specification.name, to: caller, in: await snapshot())
        try caller.requireProviders(of: specification, in: organisation, after: nil)
        return try await explaining(hiding: Redaction([specification])) {
            var warnings = loaded.warnings
            var launched = try await store(as: caller).launch(
                specification, source: loaded.source, organisation: organisation
            ) {
                try await requireNoForeignData(specification.name, for: organisation, caller)
                warnings += try await loaded.deliverFiles(as: client)
            }
            launched.warnings = (warnings + launched.warnings).map(Redaction([specification]).hide)
            return launched
        }
    }

    /// Checks the right to plan a name, which may be launched or free.
    func grantPlan(of name: String, to caller: Caller) async throws -> Grant {
        let caller = try caller.about(name)
        let snapshot = try await snapshot()
        try requireAvailable(name, to: caller, in: snapshot)
        if snapshot.entries[name] != nil { return try await grant(.operator, on: name, to: caller) }
        try await requireNoForeignData(name, for: nil, caller)
        var store = store(as: caller)
        store.expectation = Expectation(name, launch: nil)
        return Grant(name: name, organisation: "", snapshot: snapshot, store: store, isForFreeName: true)
    }

    /// Returns the organisation of a launch, in which the caller is an operator.
    package func choose(_ named: String?, for caller: Caller) async throws -> String {
        let own = caller.roles.filter { $0.value >= .operator }.keys.sorted()
        guard let named = named ?? caller.keyOrganisation else {
            if caller.may(.operator, in: Ownership.standard) { return Ownership.standard }
            guard let first = own.first else {
                throw Problem.forbidden(
                    "a launch needs the role operator", cause: .init(.roleMissing, role: Role.operator.rawValue))
            }
            guard own.count == 1 else {
                throw Problem.invalid("organisation", "choose one of \(own.joined(separator: ", "))")
            }
            return first
        }
        try caller.require(.operator, in: named)
        guard try await organisationExists(named) else {
            throw Problem.invalid("organisation", "there is no such organisation; create it first")
        }
        return named
    }

    func requireAvailable(_ name: String, to caller: Caller, in snapshot: ClusterSnapshot) throws {
        try caller.requireUnreserved(name)
        if let owner = snapshot.organisation(of: name), !caller.may(.viewer, in: owner) { throw Self.taken(name) }
    }

    /// A launch finds the volumes and queues that its name has left, so those keep the name for their organisation.
    /// In a secure cluster its other keys under `/app/` do so too.
    ///
    /// - Parameter organisation: that of the launch; nil for any in which the caller operates.
    func requireNoForeignData(_ name: String, for organisation: String?, _ caller: Caller) async throws {
        let snapshot = try await snapshot()
        let owner = snapshot.owner(of: name)
        // Data of an unknown owner may be any organisation's.
        let reachesAll = caller.scope == .everything
        let mayInherit = owner.map { $0 == (organisation ?? $0) && caller.may(.operator, in: $0) } ?? reachesAll
        guard !mayInherit, Names.complaint(about: name) == nil else { return }
        let volumes = snapshot.volumes(leftBy: name)
        let queues = try await explaining { try await MessageQueues(client, assembly: name).statuses() }
        var left = "volumes or queues"
        if volumes.isEmpty, queues.isEmpty {
            guard snapshot.isSecure, try await hasOwnKeys(name) else { return }
            left = "keys under \(Keys.application(name))"
        }
        guard let owner else {
            throw Self.taken(name, " by old \(left); ask an admin to launch it or to delete them, or")
        }
        guard caller.may(.viewer, in: owner) else { throw Self.taken(name) }
        throw Self.taken(name, " by \(left) of the organisation \(owner); launch it there, delete them, or")
    }

    /// Stored secrets do not count, because their records name their organisation.
    private func hasOwnKeys(_ name: String) async throws -> Bool {
        var options = GetOptions()
        options.countOnly = true
        let prefixes = [Keys.application(name), Keys.application(name) + "secrets/"]
        let read = Transaction().then(prefixes.map { .get(.prefix($0), options: options) })
        let counts = try await explaining { try await client.commit(read) }
        return counts.get(0)?.count != counts.get(1)?.count
    }

    private static func taken(_ name: String, _ explanation: String = ";") -> Problem {
        let text = "the name \(name) is taken\(explanation) launch under another name"
        return Problem(
            409, text, cause: .init(.nameTaken, .assembly, name), errors: [Problem.Detail(field: "name", message: text)]
        )
    }

    private func check(_ call: Call, _ file: NextFile) async throws -> CheckResult {
        guard file.edited == true else { return await file.upload.check() }
        guard let name = file.upload.name else {
            throw Problem.invalid("name", "an edited file needs its assembly's name")
        }
        let grant = try await grant(.operator, on: name, to: call.caller)
        let earlier = try await explaining {
            try await EarlierRevision(grant.assemblySnapshot().assembly, in: grant.store)
        }
        return await file.upload.check(among: earlier)
    }

    private func convert(_ call: Call, _ upload: Upload) async throws -> SourceFile.Conversion {
        try await explaining(hiding: upload.redaction) { try await upload.convert() }
    }

    private func launchUpload(_ call: Call, _ upload: Upload) async throws -> Launched {
        // A caller who may not launch is refused before the file is read. Only a limited key's rights depend on the name in it.
        if call.caller.limits?.assemblies == nil { _ = try await choose(upload.organisation, for: call.caller) }
        let name = try? await upload.assemblyName()
        let waiting = try await waitingSettings(of: name, in: upload.organisation, for: call.caller)
        var loaded = try await explaining(hiding: upload.redaction) { try await upload.load(waiting: waiting) }
        if upload.ownMachines == true { loaded.specification.reserveMachines() }
        call.audit(subject: loaded.specification.name)
        let organisation = try await choose(upload.organisation, for: call.caller.about(loaded.specification.name))
        call.audit(organisation: organisation)
        let launched = try await launch(loaded, organisation: organisation, as: call.caller)
        call.setHeader("Location", "/v2/assemblies/\(launched.name)")
        return launched
    }

    private func plan(_ call: Call, _ file: NextFile) async throws -> Plan {
        let (loaded, grant) = try await load(file) { (name: String) async throws -> Grant in
            var checked = try await grantPlan(of: name, to: call.caller)
            guard checked.isForFreeName else { return checked }
            checked.waitingSettings = try await waitingSettings(
                of: name, in: file.upload.organisation, for: call.caller)
            return checked
        }
        var organisation: String?
        var specification = loaded.specification
        if grant.isForFreeName {
            if file.upload.ownMachines == true { specification.reserveMachines() }
            let caller = try call.caller.about(grant.name)
            // A caller with several organisations need not choose one for a plan.
            let own = caller.roles.filter { $0.value >= .operator }.keys.min()
            let usual = caller.may(.operator, in: Ownership.standard) ? nil : own
            organisation = file.upload.organisation ?? caller.keyOrganisation ?? usual
            try caller.require(.operator, in: organisation ?? Ownership.standard)
        }
        let owner = grant.isForFreeName ? organisation ?? Ownership.standard : grant.organisation
        let complaint = try await refusal(of: specification, in: owner, by: grant, to: call.caller.about(grant.name))
        return try await perform(grant, secrets: SecretInputs.values(of: [loaded.specification])) { store in
            var plan = try await store.plan(specification, source: loaded.source, organisation: organisation)
            if let complaint { plan.refuse(Cause(text: complaint)) }
            plan.warnings = loaded.warningsWithNotes + plan.warnings
            return plan
        }
    }

    /// Returns why the gateway itself would refuse a launch or an update; nil if it would not.
    private func refusal(of next: AssemblySpecification, in organisation: String, by grant: Grant, to caller: Caller)
        async throws -> String?
    {
        let current = grant.snapshot.inventory.specifications[grant.name]?.value
        do {
            try caller.requireProviders(of: next, in: organisation, after: current)
            if grant.isForFreeName { try await requireNoForeignData(grant.name, for: organisation, caller) }
            return nil
        } catch let problem as Problem where problem.status < 500 {
            return problem.detail
        }
    }

    private func update(_ call: Call, _ file: NextFile) async throws -> Revised {
        let grant = try await grantChange(of: call[Parameters.name], call)
        guard file.upload.name ?? grant.name == grant.name else {
            throw Problem.invalid("name", "an update cannot rename \(grant.name); leave the field out")
        }
        guard file.upload.ownMachines == nil else {
            throw Problem.invalid("ownMachines", "an update keeps the choice of the launch; leave the field out")
        }
        guard file.upload.organisation ?? grant.organisation == grant.organisation else {
            throw Problem.invalid("organisation", "\(grant.name) stays in \(grant.organisation); leave the field out")
        }
        var file = file
        file.upload.name = grant.name
        let (loaded, _) = try await load(file) { _ in grant }
        try call.caller.requireProviders(
            of: loaded.specification, in: grant.organisation, after: grant.assemblySnapshot().assembly.specification)
        return try await perform(grant, secrets: SecretInputs.values(of: [loaded.specification])) { store in
            var warnings = loaded.warningsWithNotes
            var revised = try await store.update(
                loaded.specification, source: loaded.source, inputsFrom: grant.assemblySnapshot().assembly.specification
            ) {
                warnings += try await loaded.deliverFiles(as: client)
            }
            revised.warnings = warnings + revised.warnings
            call.audit(detail: revised.changed ? "revision \(revised.revision)" : "no change")
            return revised
        }
    }

    /// Reads a file with the inputs that its assembly was given earlier.
    private func load(_ file: NextFile, grantFor: (_ name: String) async throws -> Grant) async throws -> (
        LoadedAssembly, Grant
    ) {
        let upload = file.upload
        guard upload.hasFile || upload.inputs != nil || file.resetInputs != nil else {
            let text = "give the file as `text` or as `base64`, or give `inputs` for the kept file"
            throw Problem(422, text, cause: .init(.invalidFile), errors: [Problem.Detail(field: "text", message: text)])
        }
        var grant: Grant?
        do {
            if let name = try await upload.assemblyName() { grant = try await grantFor(name) }
            let loaded = try await load(file, for: grant)
            if let grant { return (loaded, grant) }
            return (loaded, try await grantFor(loaded.specification.name))
        } catch {
            let redaction = grant.map { $0.redaction(in: $0.snapshot, and: upload.secrets) } ?? upload.redaction
            return try await explaining(hiding: redaction) { throw error }
        }
    }

    private func load(_ file: NextFile, for grant: Grant?) async throws -> LoadedAssembly {
        let (upload, reset) = (file.upload, file.resetInputs ?? [])
        guard let grant, let assembly = Assembly(grant.name, in: grant.snapshot.inventory) else {
            if let grant, !upload.hasFile {
                throw Problem.missing(
                    .assembly, grant.name, "there is no assembly \(grant.name); give a file to plan its launch")
            }
            let waiting = grant?.waitingSettings ?? SettingOrder()
            return try await upload.load(resetting: reset, after: nil, isEdit: false, settings: waiting)
        }
        // An archive and an excerpt bring all their files.
        guard upload.text != nil || !upload.hasFile else {
            let earlier = try await EarlierRevision.forUpdate(of: assembly, in: grant.store)
            return try await upload.load(resetting: reset, after: earlier, isEdit: false)
        }
        var earlier = try await EarlierRevision(assembly, in: grant.store)
        if let text = upload.text {
            let written = EditableFile.written(from: assembly.specification)
            earlier.addedInputs = written.added
            if text == written.text, text != earlier.file?.text, reset.isEmpty {
                let given = upload.inputs ?? [:]
                if given.isEmpty { return LoadedAssembly(specification: assembly.specification.withoutPins) }
                try Self.refuseIdle(given, of: assembly.specification)
            }
        }
        await earlier.fetchPackedFiles(BundleDownload(client).fetch)
        let isEdit = !upload.hasFile || file.edited ?? (upload.text == earlier.file?.text)
        return try await upload.load(resetting: reset, after: earlier, isEdit: isEdit)
    }

    /// Refuses a new value for one of the revision's inputs. A file that was written from the revision's values uses none of
    /// those inputs, so a new password would be accepted and have no effect.
    private static func refuseIdle(_ given: [String: String], of specification: AssemblySpecification) throws {
        guard let name = given.keys.sorted().first(where: { specification.inputs[$0] != nil }) else { return }
        throw Problem.invalid(
            "inputs",
            "this text is written from values and does not use the input \(name); "
                + "change the values in its components, or update with the assembly's own file")
    }
}

extension Caller {
    /// A binding brings its provider's secrets, so a limited key adds one only to the assemblies that it is for. The same holds
    /// for the right to read an archive.
    fileprivate func requireProviders(
        of next: AssemblySpecification, in organisation: String, after current: AssemblySpecification?
    ) throws {
        for provider in next.newProviders(in: organisation, after: current) {
            guard keyCovers(provider.assembly, in: provider.organisation) else { throw beyondKey }
        }
    }
}
