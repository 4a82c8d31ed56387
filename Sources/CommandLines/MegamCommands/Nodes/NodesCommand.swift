import ArgumentParser
import LaunchModel
import Operations
import Voters

struct NodesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "nodes", abstract: "List the nodes; add, reboot, retire, forget or adopt one.",
        discussion: CommandStatus.help,
        subcommands: [
            NodesListCommand.self, NodesAddCommand.self, NodesRebootCommand.self, NodesRetireCommand.self,
            NodesForgetCommand.self,
            NodesAdoptCommand.self,
        ],
        defaultSubcommand: NodesListCommand.self)
}

struct NodesListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the nodes, with their reserved capacity.", discussion: CommandStatus.help)

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let list = try await session.cluster.nodes()
        try session.print(list) {
            var table = Table(
                "NAME", "STATE", "ZONE", "ADDRESS", "CPU", "CORES", "MEMORY", "INSTANCES", "STORE", "ADMITTED", "BUILD")
            for node in list.nodes {
                let (used, capacity) = (node.used, node.record.capacity)
                var state = (node.up ? "up" : "down") + (node.drain == nil ? "" : ",drained")
                if node.up, node.record.fullDisk != nil { state += ",disk-full" }
                let system = node.record.system
                let builds = Set((system.map { [$0.build] + $0.services.values }) ?? []).sorted()
                table.add(
                    node.record.name, state, node.record.zone ?? "-", node.record.address,
                    node.record.architecture ?? "-",
                    "\(Words.cores(used.millicores))/\(Words.cores(capacity.millicores))",
                    "\(Words.bytes(used.memoryBytes))/\(Words.bytes(capacity.memoryBytes))", "\(node.instances)",
                    node.storeRole?.rawValue ?? "-", list.security?.admitted[node.record.name]?.rawValue ?? "-",
                    Words.list(builds),
                    notes: node.up && system?.needsReboot == true
                        ? ["waits for a reboot: megam nodes reboot --waiting"] : [])
            }
            if Set(list.nodes.compactMap(\.record.architecture)).count < 2 { table.remove(column: "CPU") }
            if list.nodes.allSatisfy({ $0.record.system == nil }) { table.remove(column: "BUILD") }
            if list.nodes.allSatisfy({ $0.storeRole == nil }) { table.remove(column: "STORE") }
            if list.security?.admitted.isEmpty != false { table.remove(column: "ADMITTED") }
            return table.text(within: session.console.width)
        }
        // Scripts of open clusters take any line on standard error for a warning.
        if let state = list.security?.state, session.format == .table, state != .open || session.console.isTerminal {
            session.console.complain(state.note)
        }
        // The list is printed, so a failure of this question must not change the exit code.
        if (try? await session.cluster.hasLeadingEngine()) == false {
            session.warn([
                "no engine runs, so nothing is launched or healed; on each voter, install the package megam, "
                    + "and run as root: systemctl enable --now megamd"
            ])
        }
        for note in list.store?.notes ?? [] { session.console.complain(printable(note)) }
        for (node, refusal) in list.refusals.sorted(by: { $0.key < $1.key }) {
            session.console.complain(
                "warning: \(node) at \(refusal.address) does not work for this cluster: \(refusal.reason)")
        }
        for disk in list.fullDisks {
            session.console.complain(printable("warning: \(disk.fact); \(NextStep(.limitRevisions).text)"))
        }
        var nodesByGap: [String: [String]] = [:]
        for record in list.nodes.map(\.record) {
            for gap in record.isolationGaps ?? [] { nodesByGap[gap.description, default: []].append(record.name) }
        }
        for (gap, names) in nodesByGap.sorted(by: { $0.key < $1.key }) {
            session.console.complain(printable("warning: on \(names.joined(separator: ", ")), \(gap)"))
        }
        if let brake = list.brake {
            session.console.complain(
                "warning: the brake holds since \(Words.time(brake.since)), nothing is moved: \(brake.reason) "
                    + "(nodes that seem dead: \(brake.nodes.joined(separator: ", ")))")
        }
    }
}

struct NodesForgetCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget", abstract: "Forget a node that is permanently down.",
        discussion: """
            Its record goes, so that nobody waits for it any longer. A secure cluster also frees its place in the store and \
            revokes the machine, which can then return only with a new data directory and a join URL.

            \(CommandStatus.help)
            """)

    @Argument(help: "The node.")
    var name: String

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        try await session.cluster.forget(node: name)
        await session.noteDeparture(of: name)
        session.tell { try session.print(["node": name]) { "forgot \(name)\n" } }
    }
}

struct NodesAdoptCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt", abstract: "Take in a retired node, a clone, or one with data of another cluster.",
        discussion: """
            What runs there and is not assigned to it here is stopped; its directories are kept (megam volumes).

            \(CommandStatus.help)
            """)

    @Argument(help: "The node.")
    var name: String

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        try await session.cluster.adopt(node: name)
        session.tell { try session.print(["node": name]) { "adopted \(name)\n" } }
    }
}

extension ClusterSecurity.State {
    fileprivate var note: String {
        switch self {
        case .open: "the cluster is open; gulpctl secure gives every machine and component an identity"
        case .securing: "the cluster is being secured; gulpctl secure goes on with it"
        case .secure: "the cluster is secure"
        }
    }
}

extension VoterStatus {
    /// The lines about the store's voters that stand beside the table of nodes.
    fileprivate var notes: [String] {
        [
            repair.map { "self-repair is \($0)" }, blocker.map { "warning: self-repair waits: \($0)" },
            warningText.map { "warning: \($0)" },
        ].compactMap { $0 }
    }
}
