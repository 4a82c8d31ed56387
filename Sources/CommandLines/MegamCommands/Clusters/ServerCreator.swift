import CloudModel
import CloudOperations
import ClusterBuilding
import ClusterPlanning
import HostPort
import MachineBoot
import Operations

/// Creates, grows and destroys the clusters on a person's own servers. It keeps their records beside those of clouds.
struct ServerCreator {
    /// The servers that a command names.
    struct Choice {
        var destinations: [String]
        /// The addresses that a person has named for their nodes, by destination.
        var addresses: [String: String] = [:]

        /// - Parameter field: the flag or argument, for errors.
        init(_ list: String, addresses named: String?, field: String) throws {
            destinations = list.split(separator: ",").map { $0.filter { $0 != " " } }
            guard (1...9).contains(destinations.count), Set(destinations).count == destinations.count,
                destinations.allSatisfy(ShellTarget.isJump)
            else {
                throw CommandFailure(
                    .usage,
                    "\(field): give 1 to 9 different servers with commas between, each as [USER@]HOST[:PORT] or a host of your ~/.ssh/config"
                )
            }
            guard let named else { return }
            let all = named.split(separator: ",").map { $0.filter { $0 != " " } }
            guard all.count == destinations.count, all.allSatisfy(IPNetwork.isAddress) else {
                throw CommandFailure(
                    .usage, "--address: give one IP address for each server, in their order and with commas between")
            }
            addresses = Dictionary(uniqueKeysWithValues: zip(destinations, all))
        }
    }

    /// The help of `--address`.
    static let addressHelp =
        "The servers' own IP addresses at which they reach each other, in their order (default: found by trying)."

    let laptop: LaptopCreator
    private let progress: StepPrinter
    private var desk: ClusterCommandContext { laptop.desk }

    init(_ laptop: LaptopCreator) {
        self.laptop = laptop
        progress = StepPrinter(laptop.desk.console)
    }

    func create(_ given: ClusterOrder, on choice: Choice) async throws {
        try await laptop.locking(given.name) {
            let former = try desk.files.read(given.name)
            var order = given
            order.packages = LaptopCreator.packages(given.packages, after: former)
            var record =
                former
                ?? ClusterRecord(
                    order, in: .ofServers, caller: Session.caller, at: .now, random: (.random(in: 0 ... .max), 0))
            if former != nil {
                guard !record.step.isEnding else {
                    throw CommandFailure(
                        .failed, "\(record) is half destroyed; repeat megam clusters destroy \(record.name) first")
                }
                guard record.restoration == nil else {
                    throw CommandFailure(.failed, "\(record) is half restored; repeat megam clusters restore")
                }
                guard record.servers?.prefix(record.order.machineCount).map(\.destination) == choice.destinations,
                    record.order.domain == order.domain
                else {
                    throw CommandFailure(.failed, record.refusalOfOtherFlags)
                }
                if let other = record.servers?.first(where: { !$0.agrees(with: choice.addresses) }) {
                    throw CommandFailure(
                        .failed,
                        "--address: \(other.name) has \(other.address); to change that, destroy \(record) first")
                }
            }
            record.resume(with: order, jump: desk.jump)
            record.order.packages = order.packages
            if record.step != .ready { record.order = try await desk.trusting(record.order, as: given.wishedTrust) }
            _ = try await build(record, on: choice)
        }
    }

    /// Goes on from a record until the cluster is ready, says how to get in, and returns the record.
    func build(_ start: ClusterRecord, on choice: Choice) async throws -> ClusterRecord {
        var builder = try builder(for: start)
        if start.servers == nil {
            if choice.destinations.count == 2 { warnOfTwoVoters(seats: 1) }
            progress.tell("checking \(some(choice.destinations))")
            try await explaining {
                try await builder.admit(choice.destinations, at: choice.addresses)
            }
        } else if !start.step.isFinal {
            progress.tell(ClusterSummary(start).doing)
        }
        var checkup: Checkup?
        let (visit, doors, key) = try await explaining(
            outcome: "Repeat the command to go on, or run megam clusters destroy \(start.name)."
        ) {
            try await builder.create { voter, doors in
                let check = ReadinessCheck(desk: desk, triedAddresses: Set(doors.map(\.address)))
                checkup = await check.run(asking: voter).checkup
            }
        }
        for warning in builder.record.warnings { desk.console.complain(printable("warning: \(warning)")) }
        try await desk.welcome(
            to: visit.entry, visit, replacingLogin: false, recoveryKey: start.restoration == nil ? key : nil,
            doors: doors, checkup: checkup)
        return builder.record
    }

    /// Returns the servers when they are nodes, and a line for each that says whether it is ready.
    func add(
        _ choice: Choice, to name: String, asVoters: Bool, replacing replaced: String?, packages: String?,
        trust: PackageTrust
    )
        async throws -> (servers: [Server], lines: [String])
    {
        var added: [Server] = []
        var lines: [String] = []
        try await laptop.locking(name) {
            guard var record = try desk.files.read(name), record.servers != nil, record.step == .ready else {
                throw CommandFailure(
                    .failed,
                    "this computer has no ready cluster of servers called \(name); see megam clusters list. In a cloud, megam pools adds machines"
                )
            }
            record.jump = desk.jump ?? record.jump
            record.order.packages = LaptopCreator.packages(packages, after: record)
            // Since the record was written, the cluster may have got a key, changed it or forgotten it.
            let report = try await explaining { try await self.builder(for: record).voterShell().releaseKey() }
            let key = report.key(replacing: record.order.releaseKey)
            if key != nil, key != record.order.releaseKey, packages == nil {
                desk.tell("note: the cluster has a new release key; --packages names its release")
            }
            record.order.releaseKey = key
            record.order = try await desk.trusting(record.order, as: trust)
            var builder = try builder(for: record)
            progress.tell("checking and installing \(some(choice.destinations))")
            added = try await explaining(outcome: "Repeat the command to go on.") {
                try await builder.add(
                    choice.destinations, at: choice.addresses, asVoters: asVoters, replacing: replaced)
            }
            let voters = builder.record.servers?.count { $0.isVoter && $0.hasLeft != true }
            if voters == 2, !added.contains(where: \.isVoter) { warnOfTwoVoters(seats: builder.takenSlots) }
            for warning in WebPortObservation.warnings(about: await builder.checkIngressNodes(of: added)) {
                desk.console.complain(printable("warning: \(warning)"))
            }
            lines = await examine(added, of: builder)
        }
        return (added, lines)
    }

    /// The faults of the older servers are left to `megam doctor`.
    private func examine(_ added: [Server], of builder: ServerBuilder) async -> [String] {
        let tried = Set((builder.record.servers ?? []).compactMap(\.publicAddress))
        let check = ReadinessCheck(desk: desk, nodes: added.map(\.name), triedAddresses: tried)
        let found: (checkup: Checkup, facts: CheckupFacts?)
        do {
            let voter = try await builder.voterShell()
            found = await check.run(asking: voter)
        } catch {
            found = (Checkup(unasked: error), nil)
        }
        let ingressNodes = found.facts?.check?.doors ?? []
        var lines: [String] = []
        for server in added {
            let own = found.checkup.about(server.name)
            for remark in own.remarks { desk.console.complain(printable(remark)) }
            var line = "\(server.name) has joined \(builder.record.name), and \(own.readiness)"
            if let address = server.publicAddress {
                let further = ingressNodes.filter { $0.node == server.name && $0.address != address }.map(\.address)
                line += "; add \(([address] + further).joined(separator: " and ")) to DNS"
            }
            lines.append(line)
        }
        return lines
    }

    func destroy(_ name: String, isConfirmed: Bool, deletesData: Bool) async throws {
        try await laptop.locking(name) {
            guard var record = try desk.files.read(name) else { return }
            record.jump = desk.jump ?? record.jump
            desk.tell("This stops the applications of \(name), and removes its programs from these servers:")
            for server in record.servers ?? [] {
                desk.tell(
                    "    \(server.name)  \(server.destination)" + (server.hasLeft == true ? "  (no node any more)" : "")
                )
            }
            if deletesData { desk.tell("It deletes their volumes, the store and its backups on them.") }
            try desk.console.confirm([], isGiven: isConfirmed)
            let question = "Their volumes and the store can stay on the servers, in \(ServerBuilder.keptFolder)."
            let deletes =
                deletesData
                || (!isConfirmed && desk.canAsk
                    && desk.agrees(to: question, prompt: "Type yes to delete this data too, or no to keep it"))
            var builder = try builder(for: record)
            let outcome = "The other servers are free. Repeat the command, or add --forget if these are gone for good."
            try await explaining(outcome: outcome) { try await builder.destroy(deletingData: deletes) }
            try desk.removeFiles(of: name)
            try desk.print(["destroyed": name]) {
                "\(name) is destroyed; "
                    + (deletes
                        ? "its data is deleted\n" : "each server keeps its data in \(ServerBuilder.keptFolder)\n")
            }
        }
    }

    /// Warns that two voters cannot survive a loss. Both vote only if they are the remainder of three; otherwise one votes.
    private func warnOfTwoVoters(seats: Int) {
        let risk =
            seats == 1
            ? "of two voters only one votes, so the cluster does not survive its loss"
            : "only two voters are left, so the store stops if either is lost"
        desk.console.complain("warning: \(risk); megam nodes add --voter adds a third")
    }

    private func builder(for record: ClusterRecord) throws -> ServerBuilder {
        ServerBuilder(record, shell: try desk.shell(of: record.name, progress: progress)) {
            [files = desk.files, progress] record in
            try files.write(record.json, to: files.path(record.name))
            if !record.step.isFinal { progress.tell(ClusterSummary(record).doing) }
        }
    }

    /// - Parameter outcome: says what is left after a failure.
    private func explaining<Value>(outcome: String = "Nothing was installed.", _ work: () async throws -> Value)
        async throws -> Value
    {
        func failure(_ text: String, _ lines: [String], _ outcome: String) -> CommandFailure {
            var failure = CommandFailure(.failed, "\(text). \(outcome)")
            failure.details = lines.map(printable)
            return failure
        }
        do { return try await work() } catch let unfit as ServerSurvey.Unfit {
            throw failure("the servers are not fit", unfit.complaints, "Nothing was installed.")
        } catch let failed as ServerBuilder.Failure {
            throw failure("this has not worked on every server", failed.lines, outcome)
        } catch let problem as BuildProblem {
            throw failure(
                printable((problem.machine.map { $0 + ": " } ?? "") + problem.onServer), problem.output, outcome)
        }
    }
}
