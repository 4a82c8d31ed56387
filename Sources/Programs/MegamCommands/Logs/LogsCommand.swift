import ArgumentParser
import EtcdClient
import LaunchModel
import Operations

struct LogsCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "Show what components wrote, in the order of time.",
        discussion: """
            The lines are asked of the agents that have them. Lines that begin with "-- " are the agents' own. \
            With several instances each line begins with its component and index. With -o json each is an object. \
            A line of more than 1 MiB comes in pieces. Lines from before an update are included, for as long as \
            their nodes keep them.

            With -f it goes on through restarts of components and agents, and follows instances to other nodes, \
            until the assembly is gone. Without, an agent that cannot be asked makes the exit code 1.

            \(CommandStatus.help)
            """)

    @Argument(help: "An assembly, one of its components, or one instance.")
    var name: String

    @Flag(name: [.short, .long], help: "Go on with new lines.")
    var follow = false

    @Option(help: "Only the last so many lines of each instance.")
    var tail: Int64?

    @OptionGroup var global: GlobalOptions

    func validate() throws {
        if let tail, tail < 1 { throw ValidationError("--tail must be at least 1") }
    }

    func run(in session: Session) async throws {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        let assembly = parts[0]
        let (current, inventory) = try await session.store.read(
            assembly, with: [Keys.nodes, Keys.agents, Keys.reports, Keys.kept].map { .prefix($0) })
        let wants: @Sendable (InstanceID) -> Bool = { [$0.assembly, $0.component, "\($0.index)"].starts(with: parts) }
        var slots = inventory.slots(of: assembly).filter { wants($0.instance) }
        let placed = Set(slots.map(\.instance))
        // The last lines of an instance are on its present node.
        let former = inventory.retiredSlots(of: current).filter {
            wants($0.instance) && (tail == nil || !placed.contains($0.instance))
        }
        slots = Set(slots + former).sorted()
        let instances = current.steered.instances.filter(wants)
        if instances.isEmpty, slots.isEmpty { try refuse(parts, current.steered) }
        for instance in instances where !placed.contains(instance) {
            session.console.complain("\(instance) is on no node")
        }

        let agents = AgentLogs(connectTimeout: min(session.timeout, .seconds(5)))
        let printer = LogPrinter(session, instances: instances, slots: slots)
        let result: Result<Void, any Error>
        do {
            let merge = LogMerge(session: session, agents: agents, printer: printer, tail: tail ?? 0)
            let ends = try await merge.run(slots, addresses: inventory.nodes.mapValues(\.value.agentAddress))
            if follow {
                try await LogFollow(
                    session: session, agents: agents, printer: printer, assembly: assembly,
                    launch: current.launch, wants: wants
                ).run(from: inventory, ends)
            } else if ends.values.contains(where: { if case .unknown = $0 { true } else { false } }) {
                throw CommandFailure(.failed, "these are not all lines of \(name): not every agent could be asked")
            }
            result = .success(())
        } catch { result = .failure(error) }
        await agents.close()
        try result.get()
    }

    /// Throws why `ASSEMBLY[.COMPONENT[.INDEX]]` names no instance.
    private func refuse(_ parts: [String], _ specification: AssemblySpecification) throws {
        guard parts.count <= 3 else {
            throw CommandFailure(.usage, "\"\(name)\" is not ASSEMBLY, ASSEMBLY.COMPONENT or ASSEMBLY.COMPONENT.INDEX")
        }
        guard parts.count > 1 else { return }
        let last = max(1, try specification.requireComponent(parts[1]).count) - 1
        guard parts.count > 2 else { return }
        throw CommandFailure(.failed, "\(parts[0]).\(parts[1]) has the instances 0 to \(last), not \(parts[2])")
    }
}
