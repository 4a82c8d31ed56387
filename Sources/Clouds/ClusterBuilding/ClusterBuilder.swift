import CloudModel
import ClusterPlanning
import MachineBoot
import Provisioners

/// Takes one cluster from its record to the end of its creation or destruction.
package struct ClusterBuilder: Sendable {
    private let cloud: any Provisioner
    private let credentials: CloudCredentials
    private let shell: SecureShell
    /// The place of the packages for an order that names none.
    package var standardPackages = MachineBoot.standardFolder
    /// Whether unsigned packages add a warning to the plan. A `megam` that builds a cluster itself has warned already.
    package var warnsOfUnsignedPackages = false
    /// Gets the warning about a key that the cluster is to keep, and returns whether the person agrees.
    package var consent: @Sendable (String) -> Bool = { _ in true }
    /// The machine to which this builder has moved the cluster's address.
    private var addressHolder: String?
    /// The login that this builder has tried.
    package private(set) var visit: GatewayVisitor.Visit?
    /// Set when this builder has finished the creation.
    package private(set) var recoveryKey: String?

    package init(_ record: ClusterRecord, credentials: CloudCredentials, shell: SecureShell) throws(BuildProblem) {
        self.credentials = credentials
        self.shell = shell
        do {
            cloud = try Provisioners.provisioner(
                for: record.cloud, credentials: credentials, owner: record.owner, environment: shell.environment)
        } catch { throw BuildProblem(error) }
    }

    /// Returns the cluster's machines.
    ///
    /// - Throws: a problem if the credentials are wrong or for another account, where the cluster would seem gone.
    package func machines(of record: ClusterRecord) async throws(BuildProblem) -> [CloudMachine] {
        let (account, machines): (String, [CloudMachine])
        do { (account, machines) = (try await cloud.check().account, try await cloud.list()) } catch {
            throw BuildProblem(error)
        }
        if machines.isEmpty, let known = record.plan?.account, known != account {
            throw BuildProblem(.otherAccount, detail: "\(account), and not \(known)")
        }
        return machines.filter { $0.state != .gone }
    }

    /// Moves the cluster's address from a machine that does not run to a voter that does, and returns whether it has.
    package func rescueAddress() async throws(CloudError) -> Bool {
        guard let address = try await cloud.address() else { return false }
        let running = try await cloud.list().filter { $0.state == .running }
        guard !running.contains(where: { $0.id == address.machineID }),
            let voter = running.first(where: { $0.pool == Handover.voters })
        else { return false }
        try await cloud.moveAddress(to: voter.id)
        return true
    }

    /// Works until the record has a final step or a blocker, and returns it.
    ///
    /// - Parameters:
    ///   - save: gets each changed record, before its step is performed.
    ///   - warn: gets each passing problem that makes a step wait.
    package mutating func run(
        _ start: ClusterRecord, save: (ClusterRecord) async throws -> Void, warn: (BuildProblem) -> Void
    ) async throws -> ClusterRecord {
        if start.plan != nil, !start.step.isFinal { _ = try await machines(of: start) }
        var progress = ClusterProgress(start, habits: cloud.habits)
        var saved = start
        // This clock stops while a laptop sleeps.
        let began = SuspendingClock.now
        while !progress.hasEnded {
            let finding: ClusterProgress.Finding
            do { finding = try await perform(progress) } catch let error as CloudError {
                finding = .problem(BuildProblem(error))
            } catch let problem as BuildProblem { finding = .problem(problem) }
            // A cancelled step fails, which says nothing about the cluster.
            try Task.checkCancellation()
            let pause = progress.advance(by: finding, at: began.duration(to: .now))
            if progress.record != saved { try await save(progress.record) }
            saved = progress.record
            if let obstacle = progress.obstacle { warn(obstacle) }
            try await Task.sleep(for: pause)
        }
        return progress.record
    }

    private mutating func perform(_ progress: ClusterProgress) async throws -> ClusterProgress.Finding {
        let record = progress.record
        switch record.step {
        case .checking: return try await check(record)
        case .creating where record.plan?.isUnprepared == true: return try await prepare(record)
        case .creating where !progress.isInDoubt: return .machines([try await createFounder(record)])
        case .creating, .booting: return .machines(try await cloud.list())
        case .discarding: try await cloud.delete(id: require(record.founder).id)
        case .connecting:
            let id = try require(record.founder).id
            if record.address != nil, addressHolder != id { try await cloud.moveAddress(to: id) }
            addressHolder = id
            return .hostKey(try await founder(record).makeHostKey())
        case .rekeying: try await founder(record).switchHostKey()
        case .installing:
            let founder = try founder(record)
            // Its engine passes the packages on, so it gets those of all architectures.
            let packages = try await PackageSource(of: record.order, otherwise: standardPackages, shell: shell)
            try await founder.remote.upload(packages.files)
            let handover = try require(Handover(record, credentials: credentials))
            if let doomed = record.restoration?.doomed, !doomed.isEmpty {
                // Fetch the backup before deleting the lost cluster's voters. If the backup does not open, their disks are
                // the only copy of the data.
                try await founder.found(record, handover, onlyFetches: true)
                for id in doomed { try await cloud.delete(id: id) }
            }
            try await founder.found(record, handover)
        case .handingOver:
            let report = try await founder(record).remote.takeOver(require(Handover(record, credentials: credentials)))
            if let error = report.status.problem { throw BuildProblem(.cloudFromCluster, error: error) }
            return .report(report)
        case .growing: return .report(try await founder(record).remote.report())
        case .loggingIn:
            let entry = try require(ClusterEntry(record))
            let visit = try await GatewayVisitor(entry, at: ShellTarget(entry), shell: shell).visit()
            self.visit = visit
            do { recoveryKey = try await RemoteShell(ShellTarget(entry), shell).enrol(record) } catch {
                // Packages of release 0.3 lack the command, so its failure only leaves the cluster without a recovery key.
                guard error.kind == .command else { throw error }
            }
            return .login(link: visit.link, authority: visit.authority)
        case .diagnosing: return .console(try await cloud.console(id: require(record.founder).id))
        case .stopping:
            let finder = try await MachineFinder(require(ClusterEntry(record)), shell: shell) { [cloud] in
                try await cloud.list()
            }
            return .stoodDown(try await RemoteShell(finder.target(nil), shell).standDown())
        case .deleting: return .machines(try await deleteMachines())
        case .cleaning:
            // A driver skips an address that these credentials may not see, and the cloud would go on billing it.
            if record.address != nil { _ = try await cloud.address() }
            try await cloud.cleanUp()
        case .ready, .failed, .destroyed: break
        }
        return .done
    }

    private func require<Value>(_ value: Value?) throws(BuildProblem) -> Value {
        guard let value else { throw BuildProblem(.creator, detail: "the cluster's record is damaged; destroy it") }
        return value
    }

    private func founder(_ record: ClusterRecord) throws(BuildProblem) -> Founder {
        Founder(try require(ClusterEntry(record)), shell: shell)
    }

    private func check(_ record: ClusterRecord) async throws -> ClusterProgress.Finding {
        let order = record.order
        let facts = try await cloud.check()
        // A kept cloud may follow the shell's session, which can be another account's today.
        if let known = record.cloud.account, known != facts.account, credentials.values.isEmpty {
            throw CloudError(.credentials, detail: "they are of \(facts.account), but the cloud was added for \(known)")
        }
        if let unknown = order.zones?.first(where: { !facts.zones.contains($0) }) {
            let zones = facts.zones.isEmpty ? "leave --zones out" : "it has \(facts.zones.joined(separator: ", "))"
            throw CloudError(.unknownZone, unknown, advice: zones)
        }
        guard let size = order.size ?? facts.defaultSize else {
            throw CloudError(.setting, "size", advice: "name a machine type with at least 2 GiB by --size")
        }
        let capacity = try await cloud.capacity(ofSize: size)
        var template = MachineTemplate(size: size, image: try await cloud.image(named: order.image, forSize: size))
        template.diskBytes = order.diskBytes ?? MachineTemplate.standardDiskBytes
        var plan = ClusterRecord.Plan(
            account: facts.account, template: template, capacity: capacity, zones: order.zones ?? facts.zones)
        plan.architecture = try await cloud.architecture(ofSize: size)
        let packages = try await checkPackages(of: order, for: plan)
        plan.hasDoors = order.doors != false
        let outlook = try await cloud.assess(
            ClusterNeeds(template: plan.voterTemplate, machines: order.machineCount, zones: plan.zones))
        if let lacking = order.zones?.first(where: { !outlook.zones.contains($0) }) {
            throw CloudError(
                .unknownSize, "\(size) in \(lacking)",
                advice: "that zone lacks the size or a public subnet; change --zones or --size")
        }
        plan.zones = outlook.zones
        plan.wantsAddress = plan.hasDoors == true && outlook.hasMovableAddress
        plan.isUnprepared = true
        plan.warnings = (facts.warnings ?? []) + outlook.warnings
        // Warn only about packages that the order names. An engine's own packages have no signature file, but the platform
        // runs them already.
        if warnsOfUnsignedPackages, order.packages != nil, let notice = packages.notice {
            plan.warnings?.append(notice)
        }
        if outlook.isPrivate, record.jump == nil {
            plan.warnings?.append(
                "the machines get no public address; unless you reach their network, interrupt this and add --jump HOST"
            )
        }
        let client = if let kept = record.restoration?.clientKey { kept } else { try await shell.makePair() }
        return .planned(plan, ShellKeys(client: client, firstHost: try await shell.makePair()))
    }

    private func checkPackages(of order: ClusterOrder, for plan: ClusterRecord.Plan) async throws -> PackageSource {
        let place = order.packages ?? standardPackages
        let source = try await PackageSource(of: order, otherwise: standardPackages, shell: shell)
        let built = source.architectures
        guard let needed = plan.architecture, !built.contains(needed) else { return source }
        let others = built.isEmpty ? "" : ", or choose a --size for \(built.joined(separator: " or "))"
        throw BuildProblem(
            .creator,
            detail:
                "the size \(plan.template.size) needs packages for \(needed), which \(place) lacks; give --packages a release that has them\(others)"
        )
    }

    private mutating func prepare(_ record: ClusterRecord) async throws -> ClusterProgress.Finding {
        let delegation = try await cloud.delegate()
        if let warning = delegation?.warning {
            guard consent(warning) else {
                throw BuildProblem(
                    .creator, detail: "the cluster may not keep your credentials; type yes, or give --yes")
            }
            // This step is repeated after a transient failure, so remember the consent instead of asking again.
            consent = { _ in true }
        }

        return .prepared(
            delegation, address: record.plan?.wantsAddress == true ? try await cloud.reserveAddress().ip : nil)
    }

    private func createFounder(_ record: ClusterRecord) async throws -> CloudMachine {
        let keys = try require(record.keys)
        let userData = Founder.userData(
            name: record.founderName, client: keys.client, host: try require(keys.firstHost))
        var request = MachineRequest(
            name: record.founderName, pool: Handover.voters, template: try require(record.plan).voterTemplate,
            zone: record.founderZone, userData: userData)
        // Without ingress nodes the gateway itself listens at 443.
        request.publicPorts = request.doorPorts == nil ? [22, 443] : [22]
        request.sharesAddress = record.address == nil ? nil : true
        request.role = record.delegation?.role
        return try await cloud.create(request)
    }

    /// Returns the list from before the deletions. The voters go first, because their engines would replace the others.
    private func deleteMachines() async throws -> [CloudMachine] {
        let machines = try await cloud.list()
        let living = machines.filter { $0.state != .deleting && $0.state != .gone }
        let ordered = living.filter { $0.pool == Handover.voters } + living.filter { $0.pool != Handover.voters }
        var refusal: CloudError?
        for (index, machine) in ordered.enumerated() {
            if index >= cloud.habits.burst {
                try await Task.sleep(for: .seconds(60) / max(1, cloud.habits.changesPerMinute))
            }
            // A machine that the cloud refuses to delete must not keep the others running.
            do { try await cloud.delete(id: machine.id) } catch { refusal = refusal ?? error }
        }
        if let refusal { throw refusal }
        return machines
    }
}
