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

    /// Where a destroyed cluster's data stays on each server.
    package static let keptFolder = ServerScripts.keptFolder

    package private(set) var record: ClusterRecord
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
        let found = try await PackageSource(record.order.packages ?? MachineBoot.standardFolder, shell: shell)
        source = found
        return found
    }

    /// Checks servers, and puts them into the record. It changes nothing on them.
    ///
    /// - Parameter members: the servers that they must reach. One that is down or retired must not keep its successor out.
    /// - Throws: ``ServerSurvey/Unfit`` with all that is wrong.
    package mutating func admit(
        _ destinations: [String], joining members: [Server] = [], asVoters: Bool
    ) async throws {
        let architectures = try await packages().architectures
        let admitted = try await ServerInspector(shell: shell, jump: record.jump).inspect(
            destinations, for: record, joining: members, asVoters: asVoters,
            architectures: architectures)
        record.servers = servers + admitted
        if record.step == .checking { record.step = .installing }
        try save(record)
    }

    /// Takes a new cluster to its first login. Returns that, and the recovery key if this call has made the cluster ready.
    package mutating func create() async throws -> (visit: GatewayVisitor.Visit, recoveryKey: String?) {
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
        let visit = try await logIn(at: target)
        guard record.step != .ready else { return (visit, nil) }
        (record.authority, record.link, record.restoration) = (visit.authority, visit.link, nil)
        let key = try await RemoteShell(target, shell).enrol(record)
        try advance(to: .ready)
        return (visit, key)
    }

    /// Makes servers nodes of a cluster that is ready, and returns them. Those of an interrupted call go on where they were.
    package mutating func add(_ destinations: [String], asVoters: Bool) async throws -> [Server] {
        let voter = try await RemoteShell(voter(), shell)
        let live = try await voter.report().machines?.map(\.name) ?? []
        let isWanted = { (server: Server) in
            destinations.contains(server.destination) && (!server.hasJoined || live.contains(server.name))
        }
        let begun = servers.filter(isWanted)
        if let other = begun.first(where: { $0.isVoter != asVoters }) {
            throw ServerSurvey.Unfit([
                "\(other.destination): it was added as a \(other.isVoter ? "voter" : "worker"), which cannot be changed"
            ])
        }
        let new = destinations.filter { destination in !begun.contains { $0.destination == destination } }
        if !new.isEmpty {
            try await admit(
                new, joining: servers.filter { live.contains($0.name) }, asVoters: asVoters)
        }
        let wanted = servers.filter(isWanted)
        try await join(wanted.filter { !$0.hasJoined }, through: voter)
        try await awaitNodes(wanted, voters: 1, asking: voter)
        // The store takes further voters only when told so. It must not shrink because some are down.
        let report = try await voter.report()
        let seats = ClusterOrder.seats(among: report.machines?.count(where: \.isVoter) ?? 0)
        if asVoters, seats > report.voters { try await voter.run("add a seat", "gulpctl member voters \(seats)") }
        _ = try await voter.enrol(record)
        return servers.filter { server in wanted.contains { $0.name == server.name } }
    }

    /// Removes the cluster from each server that answers. The record keeps the others.
    package mutating func destroy(deletingData: Bool) async throws {
        if record.hasStore { _ = try? await RemoteShell(voter(), shell).standDown() }
        record.isDestroyOrdered = true
        (record.link, record.restoration, record.awaitsVolumes) = (nil, nil, nil)
        try advance(to: .deleting)
        let (all, script) = (servers, ServerScripts.removal(for: record, deletingData: deletingData))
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

    private func voter() async throws -> ShellTarget {
        try await MachineFinder(entry(), shell: shell) { [] }.target(nil)
    }

    private func prepare(_ server: Server, with packages: PackageSource) async throws(BuildProblem) {
        try await remote(server).run("take the cluster's mark", ServerScripts.claiming(for: record))
        try await remote(server).upload(packages)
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
        let report = try await report(of: voter, within: record.order.patienceSeconds) { report in
            let missing = wanted.map(\.name).filter { name in report.machines?.contains { $0.name == name } != true }
            if !missing.isEmpty { return "\(missing.joined(separator: ", ")) is no node yet" }
            return report.voters < voters ? "only \(report.voters) of \(voters) servers vote" : nil
        }
        (record.voters, record.doorAddresses) = (report.machines, report.addresses)
        try save(record)
        // The nodes report a missing handshake only after some seconds, which are not worth a wait: the ports were tried.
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

    /// The doors need a moment to serve the page. A computer that reaches only SSH gets no session.
    private func logIn(at target: ShellTarget) async throws -> GatewayVisitor.Visit {
        let visitor = GatewayVisitor(try entry(), at: target, shell: shell)
        let first = try await patiently { () throws(BuildProblem) in try await visitor.visit() }
        return first.session == nil ? try await visitor.visit() : first
    }

    /// Repeats a step while its problem may pass, for the time to join.
    private func patiently<Value>(_ step: () async throws(BuildProblem) -> Value) async throws(BuildProblem) -> Value {
        let deadline = SuspendingClock.now + .seconds(record.order.patienceSeconds)
        while true {
            do { return try await step() } catch {
                guard error.kind == .unreachable else { throw error }
                guard .now < deadline, (try? await Task.sleep(for: .seconds(1))) != nil else {
                    throw Self.lateness(error.detail)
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
