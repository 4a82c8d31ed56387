import Foundation
import LaunchModel
import Logging
import NodeKit
import Synchronization

/// Keeps the `MetadataRules` of one agent in the kernel, by the program `nft`. The table outlives the agent, as runs do.
final class MetadataFilter: Sendable {
    private struct Note: Record {
        /// The closed users of each assembly.
        var users: [String: Set<UInt32>] = [:]
    }

    private struct State {
        var note: Note
        var hasFailed = false
    }

    /// A reload of the machine's firewall drops all tables, so ours is installed again this often.
    private static let interval: Duration = .seconds(30)

    private let context: NodeContext
    private let addresses: [String]
    private let state: Mutex<State>

    private var notePath: String { "\(context.data.path)/metadata" }
    private var scriptPath: String { notePath + ".nft" }

    init(_ context: NodeContext, mayInstall: Bool) {
        self.context = context
        let (named, host) = (context.configuration.metadataAddresses, context.configuration.advertiseHost)
        addresses = mayInstall ? MetadataRules.addresses(named: named, onNodeAt: host) : []
        let saved = (try? readSmallFile("\(context.data.path)/metadata")).flatMap { try? Note(json: $0) }
        state = Mutex(State(note: saved ?? Note()))
    }

    /// Installs the table, and returns whether it closes any address. It blocks.
    @discardableResult
    func install() -> Bool {
        guard addresses.isEmpty else { return state.withLock { apply(&$0) } }
        // An earlier agent had other settings, and has left its table.
        if access(scriptPath, F_OK) == 0, state.withLock({ apply(&$0) }) { unlink(scriptPath) }
        return false
    }

    /// Closes the addresses for these users of an assembly, or with nil opens them for all of its users. It blocks.
    func set(_ assembly: String, closedFor users: [UInt32]?) throws(AgentError) {
        try state.withLock { state throws(AgentError) in
            var note = state.note
            note.users[assembly] = users.map { state.note.users[assembly, default: []].union($0) }
            guard note != state.note else { return }
            try replaceFile(notePath, note.json, isDurable: true)
            state.note = note
            if !addresses.isEmpty { apply(&state) }
        }
    }

    /// Installs the table again and again until the task is cancelled.
    func run() async {
        while !addresses.isEmpty, (try? await Task.sleep(for: Self.interval)) != nil {
            _ = try? await DispatchQueue.global().result { self.refresh() }
        }
    }

    /// Frees the users of assemblies that have left, because a named user may have other work on the machine.
    private func refresh() {
        state.withLock { state in
            if let names = try? FileManager.default.contentsOfDirectory(atPath: context.data.runs) {
                let present = Set(names.compactMap { InstanceID($0)?.assembly })
                let note = Note(users: state.note.users.filter { present.contains($0.key) })
                if note != state.note, (try? replaceFile(notePath, note.json, isDurable: true)) != nil {
                    state.note = note
                }
            }
            apply(&state)
        }
    }

    /// Logs a failure once, and lets runs go on without the table.
    @discardableResult
    private func apply(_ state: inout State) -> Bool {
        let rules = MetadataRules(
            table: "gulp_\(context.data.identity)", addresses: addresses, users: Set(state.note.users.values.joined()),
            filtersForwarding: context.configuration.containerEngine != nil)
        do throws(AgentError) { try PacketFilter.load(rules.script, keepingAt: notePath) } catch {
            if !state.hasFailed {
                context.logger.error(
                    "components can reach the cloud's metadata addresses, because the packet filter cannot be installed",
                    metadata: ["error": "\(error)"])
            }
            state.hasFailed = true
            return false
        }
        if state.hasFailed { context.logger.info("the cloud's metadata addresses are closed to components") }
        state.hasFailed = false
        return true
    }
}
