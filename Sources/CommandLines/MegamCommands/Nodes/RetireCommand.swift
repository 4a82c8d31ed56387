import ArgumentParser
import LaunchModel
import Operations
import Voters

struct NodesRetireCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "retire", abstract: "Take a machine out of the cluster permanently, whether it runs or is dead.",
        discussion: """
            It is drained, a proxy takes its place in the store if there is one, and it is forgotten. Nothing on its \
            disk is deleted. The command waits until all is done; if it is interrupted, repeat it. \
            "megam nodes adopt" takes the machine back. A secure cluster revokes it in the last step; it then needs a new \
            data directory and a join URL first.

            \(CommandStatus.help)
            """)

    private static let pollInterval = Duration.seconds(1)

    @Argument(help: "The node, or the name of a member or a proxy of the store.")
    var name: String

    @Flag(help: "Leave unused volumes behind on the machine's disk.")
    var abandonVolumes = false

    @Option(help: "How long to wait (default: 5m).", transform: duration)
    var waitTimeout: Duration = .seconds(300)

    /// Accepted and ignored. This command waits by default, but most others need `--wait`, so people give it here too.
    @Flag(help: .hidden)
    var wait = false

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let deadline = ContinuousClock.now + waitTimeout
        var told: String?
        while true {
            if let retiring = try await advance(session, hasBegun: told != nil) {
                if retiring.stage == .retired {
                    await session.noteDeparture(of: name)
                    return conclude(retiring, session)
                }
                if told == nil, retiring.stage == .draining, let warning = await session.cluster.engineWarning() {
                    session.warn([warning])
                }
                if told != retiring.text { session.progress(retiring.text) }
                told = retiring.text
            }
            guard ContinuousClock.now < deadline else {
                throw CommandFailure(
                    .timedOut,
                    "\(name) was not retired within \(Words.duration(waitTimeout)): \(told ?? ""); "
                        + "repeat the command to go on")
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// Returns nil during an outage of the store, which the retirement itself may cause: the machine may be its leader.
    private func advance(_ session: Session, hasBegun: Bool) async throws -> Retiring? {
        do {
            return try await session.cluster.retire(node: name, abandonsVolumes: abandonVolumes)
        } catch  where hasBegun && CommandFailure(known: error)?.status == .storeUnreachable {
            return nil
        }
    }

    private func conclude(_ retiring: Retiring, _ session: Session) {
        session.tell { try session.print(retiring) { retiring.text + "\n" } }
        let left = retiring.abandonedVolumes.map { "the volume \($0) stays on the disk of \(name)" }
        session.warn(left + [retiring.store.warningText].compactMap { $0 })
    }
}

extension Retiring {
    fileprivate var text: String {
        switch stage {
        case .draining:
            let reasons = staying.map { "; \($0.instance) stays: \($0.reason)" }.joined()
            return printable("draining \(node): \(Words.count(instances.count, "instance")) left\(reasons)")
        case .deletingVolumes: return "waiting for \(node) to delete its volumes"
        case .leavingStore:
            let state =
                store.blocker?.description ?? store.repair?.description
                ?? "the leader has not begun; gulpctl member demote \(node) goes on without a successor"
            return printable("\(node) is leaving the store: \(state)")
        case .awaitingAgent: return "the agent of \(node) is of an earlier release; stop or upgrade its gulpd"
        case .retired: return "retired \(node)"
        }
    }
}
