import ClusterPlanning
import MachineBoot
import Waiting

/// Installs a cluster on a person's own servers, and removes it again. Each step may be repeated.
///
/// A failure undoes nothing: the servers cost the same either way, and the repeated command goes on from the record.
package struct ServerBuilder: Sendable {
    /// A step has failed on some servers.
    package struct Failure: Error {
        /// A line for each of them, after the last lines of its output.
        package var lines: [String]
    }

    /// The time for the store to free a former node's place as a voter, and for a new voter to catch up.
    private static let handOverLimit = Duration.seconds(180)

    /// Where a destroyed cluster's data stays on each server.
    package static let keptFolder = Script.keptFolder

    package private(set) var record: ClusterRecord
    /// The number of the store's voters before servers were added.
    package private(set) var takenSlots = 0
    private let shell: SecureShell
    /// nil until it is needed, because it hashes the files.
    private var source: PackageSource?
    private let save: @Sendable (ClusterRecord) throws -> Void

    /// - Parameter save: gets each changed record, before its step is performed.
    package init(_ record: ClusterRecord, shell: SecureShell, save: @escaping @Sendable (ClusterRecord) throws -> Void)
    {
        self.record = record
        self.shell = shell
        self.save = save
    }

    private var servers: [Server] { record.servers ?? [] }

    private func remote(_ server: Server) -> RemoteShell {
        RemoteShell(ShellTarget(server: server.name, at: server.destination, jump: record.jump), shell)
    }

    private mutating func packages() async throws(BuildProblem) -> PackageSource {
        if let source { return source }
        let found = try await PackageSource(of: record.order, otherwise: MachineBoot.standardFolder, shell: shell)
        source = found
        return found
    }

    /// Checks the servers of a new cluster, and puts them into the record. It changes nothing on them.
    ///
    /// - Parameter addresses: those that a person has named for the nodes, by destination.
    /// - Throws: ``ServerSurvey/Unfit`` with all that is wrong.
    package mutating func admit(_ destinations: [String], at addresses: [String: String]) async throws {
        let architectures = try await packages().architectures
        let (facts, complaints) = await describe(destinations, at: addresses)
        let survey = try survey(
            facts, besides: complaints, joining: NodeRoster(), asVoters: true, architectures: architectures)
        let admitted = try await survey.servers(after: inspector.reached(in: survey))
        try enter(admitted, of: survey)
        guard facts.count == 1, addresses.isEmpty, let only = servers.first else { return }
        if case let others = facts[0].addresses.filter({ $0 != only.address }), !others.isEmpty {
            let choice = "--address would choose \(others.joined(separator: " or "))"
            shell.onNews(only.name, .step("later servers must reach it at \(only.address); \(choice)"))
        }
    }

    private var inspector: ServerInspector { ServerInspector(shell: shell, jump: record.jump) }

    private func describe(_ destinations: [String], at addresses: [String: String]) async -> ([ServerFacts], [String]) {
        var (facts, complaints) = await inspector.describe(destinations)
        for index in facts.indices { facts[index].wantedAddress = addresses[facts[index].destination] }
        return (facts, complaints)
    }

    /// The new servers must reach only the servers that are up, so that a server that is down or retired does
    /// not block its successor.
    ///
    /// - Parameter complaints: those about the servers that have not answered.
    private func survey(
        _ facts: [ServerFacts], besides complaints: [String], joining roster: NodeRoster, asVoters: Bool,
        architectures: [String], replacing replaced: String? = nil
    ) throws -> ServerSurvey {
        let survey: ServerSurvey
        do {
            survey = try ServerSurvey(
                facts, for: record, joining: servers.filter { roster.isUp($0.name) }, asVoters: asVoters,
                architectures: architectures, roster: roster, replacing: replaced)
        } catch {
            throw ServerSurvey.Unfit(complaints + error.complaints)
        }
        guard complaints.isEmpty else { throw ServerSurvey.Unfit(complaints) }
        return survey
    }

    private mutating func enter(_ admitted: [Server], of survey: ServerSurvey) throws {
        record.enter(admitted)
        if record.step == .checking { record.step = .installing }
        try save(record)
        for facts in survey.newcomers {
            if let warning = facts.warningAboutSystem { shell.onNews(facts.destination, .warning(warning)) }
        }
    }

    /// Takes a new cluster to its first login. Returns that, the ingress nodes as this computer finds them, and the recovery
    /// key if this call has made the cluster ready.
    ///
    /// - Parameter examine: checks the installed cluster through a voter.
    package mutating func create(examine: (RemoteShell, [WebPortObservation]) async -> Void) async throws -> (
        visit: GatewayVisitor.Visit, doors: [WebPortObservation], recoveryKey: String?
    ) {
        if record.step == .installing, let first = servers.first {
            let (packages, record, entry) = (try await packages(), record, try entry())
            let results = await onEach([first]) { [self] server throws(BuildProblem) in
                try await prepare(server, with: packages)
                try await Founder(entry, shell: shell).found(record, on: server)
            }
            try Self.require(results, of: [first])
            self.record.servers?[0].hasJoined = true
            try advance(to: .growing)
        }
        let target = try await voter()
        if record.step == .growing {
            let voter = RemoteShell(target, shell)
            try await join(servers.filter { !$0.hasJoined }, through: voter)
            try await awaitNodes(servers, voters: record.order.voterCount, asking: voter)
            try advance(to: .loggingIn)
        }
        // Do the slow checks before making the recovery key: if the command is interrupted and repeated, it
        // does not print the key.
        let doors = await checkIngressNodes(of: servers)
        await examine(RemoteShell(target, shell), doors)
        let visit = try await logIn(at: target, mayRepeat: doors.contains { $0.answer == .accepted })
        guard record.step != .ready else { return (visit, doors, nil) }
        (record.authority, record.link, record.restoration) = (visit.authority, visit.link, nil)
        let key = try await RemoteShell(target, shell).enrol(record)
        try advance(to: .ready)
        return (visit, doors, key)
    }

    /// Tries the web ports of servers that have just joined.
    package func checkIngressNodes(of servers: [Server]) async -> [WebPortObservation] {
        for server in servers where server.publicAddress != nil && server.hasLeft != true {
            shell.onNews(server.name, .step("trying its ports for visitors from this computer"))
        }
        var check = IngressCheck(shell: shell, jump: record.jump)
        check.patienceSeconds = 60
        return await check.look(at: servers)
    }

    /// Makes servers nodes of a cluster that is ready, and returns them. Those of an interrupted call go on where they were,
    /// and one that was installed anew takes the place of its former node, which a person must have given up.
    ///
    /// - Parameter replaced: the node that a person gives up for the only destination. It is forgotten if that server is fit.
    package mutating func add(
        _ destinations: [String], at addresses: [String: String], asVoters: Bool, replacing replaced: String?
    ) async throws -> [Server] {
        let voter = try await RemoteShell(voter(), shell)
        let roster = try await voter.roster()
        record.follow(roster)
        takenSlots = roster.takenSlots
        let (facts, complaints) = await describe(destinations, at: addresses)
        // Resume only the servers that have this cluster's mark. Without the mark, the destination may lead to a reinstalled
        // or different machine.
        let begun = facts.filter { $0.clusterMark == record.serverMark }.compactMap { facts in
            servers.last { $0.destination == facts.destination && (!$0.hasJoined || roster.isUp($0.name)) }
        }
        try Self.requireSame(begun, at: addresses, asVoters: asVoters, replacing: replaced)
        let new = facts.filter { facts in !begun.contains { $0.destination == facts.destination } }
        if !new.isEmpty || !complaints.isEmpty {
            let architectures = try await packages().architectures
            let survey = try survey(
                new, besides: complaints, joining: roster, asVoters: asVoters, architectures: architectures,
                replacing: replaced)
            // The probes come first, so that an unfit server changes nothing in the cluster.
            let admitted = try await survey.servers(after: inspector.reached(in: survey))
            if let former = survey.nodeToForget { try await forget(former, through: voter) }
            for (destination, former) in survey.predecessors.sorted(by: { $0.key < $1.key }) {
                try await clearPlace(of: former, for: destination, through: voter)
            }
            try enter(admitted, of: survey)
        }
        let names = destinations.compactMap { destination in servers.last { $0.destination == destination }?.name }
        let wanted = servers.filter { names.contains($0.name) }
        try await join(wanted.filter { !$0.hasJoined }, through: voter)
        try await awaitNodes(wanted, voters: 1, asking: voter)
        try await seat(wanted.filter(\.isVoter), through: voter)
        _ = try await patiently { [record] () throws(BuildProblem) in try await voter.enrol(record) }
        return servers.filter { names.contains($0.name) }
    }

    private static func requireSame(
        _ begun: [Server], at addresses: [String: String], asVoters: Bool, replacing replaced: String?
    ) throws {
        let complaints = begun.compactMap { server -> String? in
            let start = "\(server.destination): it was added"
            if let replaced, replaced != server.name {
                return "\(start) as the node \(server.name), so it cannot replace \(replaced)"
            }
            guard server.agrees(asVoter: asVoters) else {
                return "\(start) as a \(server.isVoter ? "voter" : "worker"), which cannot be changed"
            }
            return server.agrees(with: addresses) ? nil : "\(start) at \(server.address), which cannot be changed"
        }
        guard complaints.isEmpty else { throw ServerSurvey.Unfit(complaints) }
    }

    private mutating func forget(_ former: Predecessor, through voter: RemoteShell) async throws {
        shell.onNews(former.name, .step("forgetting the former node"))
        try await voter.forget(node: former.name)
        record.noteDeparture(of: former.name)
        try save(record)
    }

    /// Frees the name and the voter's place that a forgotten or retired node may have left.
    private func clearPlace(of former: Predecessor, for destination: String, through voter: RemoteShell) async throws {
        let deadline = SuspendingClock.now + Self.handOverLimit
        if servers.contains(where: { $0.name == former.name && $0.hasJoined }) {
            let role = former.leavesVotersPlace ? "voter" : "node"
            shell.onNews(destination, .step("it takes the place of the \(role) \(former.name)"))
            shell.onNews(
                destination,
                .warning(
                    "it has none of \(former.name)'s volumes; megam backups restore INSTANCE fills those that megam status misses"
                ))
        }
        try await poll(every: .seconds(2)) {
            do throws(BuildProblem) {
                try await voter.run("free the name \(former.name)", Script.forgetting(former).text)
                return true
            } catch {
                guard .now < deadline, error.shellFailure == nil else { throw error }
                return false
            }
        }
    }

    /// Waits until the new voters have taken the free places in the store, and warns of each one that gets no place.
    private func seat(_ new: [Server], through voter: RemoteShell) async throws {
        guard !new.isEmpty else { return }
        var roster = try await patiently { () throws(BuildProblem) in try await voter.roster() }
        // The store takes further voters only when told so. It must not shrink because some are down.
        if case let seats = ClusterOrder.seats(among: roster.liveVoters), seats > roster.wantedSlots {
            try await voter.run("add a voter", "gulpctl member voters \(seats)")
        }
        try await poll(every: .seconds(1), atMost: Self.handOverLimit) {
            roster = try await patiently { () throws(BuildProblem) in try await voter.roster() }
            let waiting = new.filter { roster.seat(of: $0.name) == .coming }
            for server in waiting { shell.onNews(server.name, .step("waiting to become a voter of the store")) }
            return waiting.isEmpty
        }
        for server in new {
            if let warning = roster.seat(of: server.name).warning { shell.onNews(server.name, .warning(warning)) }
        }
    }

    /// Removes the cluster from each server that answers. The record keeps the others.
    package mutating func destroy(deletingData: Bool) async throws {
        if record.hasStore { _ = try? await RemoteShell(voter(), shell).standDown() }
        record.isDestroyOrdered = true
        (record.link, record.restoration, record.awaitsVolumes) = (nil, nil, nil)
        try advance(to: .deleting)
        let (all, script) = (servers, Script.removing(record, deletingData: deletingData).text)
        let results = await onEach(all) { [self] server throws(BuildProblem) in
            try await remote(server).run("remove the packages", script, seconds: 1_800)
        }
        record.servers = zip(all, results).filter { (try? $1.get()) == nil }.map(\.0)
        if !servers.isEmpty { try save(record) }
        try Self.require(results, of: all)
    }

    private mutating func advance(to step: ClusterRecord.Step) throws {
        record.step = step
        try save(record)
    }

    private func entry() throws(BuildProblem) -> ClusterEntry {
        guard let entry = ClusterEntry(record) else {
            throw BuildProblem(.creator, detail: "the cluster's record has no server; destroy it")
        }
        return entry
    }

    /// Finds a voter that answers.
    package func voterShell() async throws -> RemoteShell { try await RemoteShell(voter(), shell) }

    private func voter() async throws -> ShellTarget {
        try await MachineFinder(entry(), shell: shell) { [] }.target(nil)
    }

    private func prepare(_ server: Server, with packages: PackageSource) async throws(BuildProblem) {
        let claim = Script.claiming(for: record, isVoter: server.isVoter)
        try await remote(server).run("take the cluster's mark", claim.text)
        try await remote(server).upload(packages.wantedFiles(of: server))
    }

    /// Each server gets a URL of its own, which admits one machine and soon expires.
    private mutating func join(_ new: [Server], through voter: RemoteShell) async throws {
        guard !new.isEmpty else { return }
        let packages = try await packages()
        let results = await onEach(new) { [self] server throws(BuildProblem) in
            try await prepare(server, with: packages)
            let said = try await voter.run(
                "make a join URL", "gulpctl join-url \(server.isVoter ? "voter" : "worker") --new --once --expire 2h")
            let url = said.split(whereSeparator: \.isWhitespace).last { $0.hasPrefix("gulp://") } ?? ""
            let script: String
            do { script = try ServerBoot(server, in: record).joining(by: String(url)) } catch {
                throw BuildProblem(.creator, detail: "\(error)")
            }
            shell.onNews(server.name, .step("installing the packages, and joining"))
            try await remote(server).boot(script)
            try await patiently { () throws(BuildProblem) in
                try await voter.advertise(ServerHandover(record, advertising: server))
            }
        }
        let joined = zip(new, results).filter { (try? $1.get()) != nil }.map(\.0.name)
        for index in servers.indices where joined.contains(servers[index].name) {
            record.servers?[index].hasJoined = true
        }
        try save(record)
        try Self.require(results, of: new)
    }

    private mutating func awaitNodes(_ wanted: [Server], voters: Int, asking voter: RemoteShell) async throws {
        for server in wanted { shell.onNews(server.name, .step("waiting for its node and its tunnel")) }
        let report = try await report(of: voter, within: record.order.patienceSeconds) { report in
            let missing = wanted.map(\.name).filter { name in report.machines?.contains { $0.name == name } != true }
            if !missing.isEmpty { return "\(missing.joined(separator: ", ")) is no node yet" }
            return report.voters < voters ? "only \(report.voters) of \(voters) servers vote" : nil
        }
        (record.voters, record.doorAddresses) = (report.machines, report.addresses)
        try save(record)
        // Wait only for tunnel problems that are already reported. The nodes need some seconds to report a missing
        // handshake, and waiting for that is not worthwhile, because the ports were probed before.
        _ = try await self.report(of: voter, within: 60) { $0.tunnelProblems?.first }
    }

    /// Asks for the cluster's report until `lack` finds nothing missing in it.
    private func report(of voter: RemoteShell, within seconds: Int, lack: (GrowthReport) -> String?) async throws
        -> GrowthReport
    {
        let deadline = SuspendingClock.now + .seconds(seconds)
        return try await pollForValue(every: .seconds(1)) {
            let report = try await patiently { () throws(BuildProblem) in try await voter.report() }
            guard let missing = lack(report) else { return report }
            guard .now < deadline else { throw Self.lateness(missing) }
            return nil
        }
    }

    /// The ingress nodes need a moment to serve the web UI. A computer that reaches only SSH gets no session.
    private func logIn(at target: ShellTarget, mayRepeat: Bool) async throws -> GatewayVisitor.Visit {
        let visitor = GatewayVisitor(try entry(), at: target, shell: shell)
        let first = try await patiently { () throws(BuildProblem) in try await visitor.visit() }
        return first.session == nil && mayRepeat ? try await visitor.visit() : first
    }

    /// Repeats a step while its problem may pass, for the time to join.
    private func patiently<Value>(_ step: () async throws(BuildProblem) -> Value) async throws(BuildProblem) -> Value {
        let deadline = SuspendingClock.now + .seconds(record.order.patienceSeconds)
        while true {
            do { return try await step() } catch {
                guard error.kind == .unreachable || error.awaitsGateway else { throw error }
                // A firewall that limits logins would count each try, and never let one in again.
                let pause = Duration.seconds(error.shellFailure == nil ? 1 : 10)
                if error.shellFailure != nil, let machine = error.machine {
                    shell.onNews(machine, .step("waiting, because " + error.detail))
                }
                guard .now < deadline, (try? await Task.sleep(for: pause)) != nil else {
                    throw error.awaitsGateway ? error : Self.lateness(error.detail)
                }
            }
        }
    }

    private static func lateness(_ missing: String) -> BuildProblem {
        BuildProblem(
            .creator,
            detail: "the cluster is not complete in time (\(missing)); read journalctl -u gulpd on the servers")
    }

    private static func require<Value>(_ results: [Result<Value, BuildProblem>], of servers: [Server]) throws(Failure) {
        var lines: [String] = []
        for case (let server, .failure(let problem)) in zip(servers, results) {
            lines += problem.output.map { "\(server.name)| \($0)" } + ["\(server.destination): \(problem.onServer)"]
        }
        guard lines.isEmpty else { throw Failure(lines: lines) }
    }
}

extension ServerBoot {
    init(_ server: Server, in record: ClusterRecord) {
        self.init(
            name: server.name, address: server.address, isVoter: server.isVoter,
            patienceSeconds: record.order.patienceSeconds)
    }
}
