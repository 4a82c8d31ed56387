import Controllers
import Foundation
import LaunchModel
import LocalNode
import Logging
import Synchronization
import Waiting

/// Keeps the `MetadataRules` of one agent in the kernel, by the program `nft`. The table outlives the agent, as runs do.
package final class MetadataFilter: Sendable {
    private struct Note: Record {
        /// The closed users of each assembly.
        var users: [String: Set<UInt32>] = [:]
        /// The closed groups beside ``MetadataFilter/closedGroup``.
        var groups: Set<UInt32>?
        /// Whether the table was ever installed here; nil for false.
        var hasWorked: Bool?
    }

    private struct State {
        var note: Note
        /// The error of the last installation.
        var failure: AgentError?
    }

    /// The addresses are closed to programs with this primary group. It marks those that work for an organisation as root.
    /// The number is above those of ordinary groups, and exists also on a node with only 65,536 ids.
    package static let closedGroup: gid_t = 60_900

    /// The users of former assemblies are freed this often, and a failed installation is tried again.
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

    /// Installs the table. It blocks.
    func install() {
        guard addresses.isEmpty else { return state.withLock { _ = apply(&$0) } }
        // An earlier agent had other settings, and has left its table.
        if access(scriptPath, F_OK) == 0, state.withLock({ apply(&$0) }) { unlink(scriptPath) }
    }

    /// Whether the last installation has closed any address.
    var isInstalled: Bool { !addresses.isEmpty && state.withLock { $0.failure == nil } }

    /// Installs the table afresh, before a program starts with ``closedGroup``.
    ///
    /// - Returns: nil if the addresses are closed, and else why this node has never closed them.
    /// - Throws: if the filter has worked before, and fails now.
    package func confirm() async throws -> String? {
        guard !addresses.isEmpty else {
            return context.configuration.closedAddresses.isEmpty ? "it closes no addresses" : "its gulpd is not root"
        }
        return try await DispatchQueue.global().result { [self] in
            try state.withLock { state in
                apply(&state)
                try Self.refuseOutage(state)
                return state.failure?.description
            }
        }
    }

    /// A node that never had the filter has warned since its first start. On any other, its owner relies on the filter.
    private static func refuseOutage(_ state: State) throws(AgentError) {
        guard let failure = state.failure, state.note.hasWorked == true else { return }
        throw AgentError(
            "the node's packet filter no longer closes the cloud's metadata addresses: \(failure); fix that, or leave them "
                + "open with --agent-metadata-addresses none")
    }

    /// Closes the addresses for these users of an assembly, or with nil opens them for all of its users. It blocks.
    ///
    /// - Throws: also if the filter has worked before, and cannot close them now.
    func set(_ assembly: String, closedFor users: [UInt32]?) throws(AgentError) {
        try state.withLock { state throws(AgentError) in
            var note = state.note
            note.users[assembly] = users.map { state.note.users[assembly, default: []].union($0) }
            let hasChanged = note != state.note
            if hasChanged { try replaceFile(notePath, note.json, isDurable: true) }
            state.note = note
            guard !addresses.isEmpty else { return }
            if hasChanged || state.failure != nil { apply(&state) }
            if users != nil { try Self.refuseOutage(state) }
        }
    }

    /// Treats a group like ``closedGroup`` from the next ``confirm()`` on. It blocks.
    func add(group: UInt32) throws(AgentError) {
        try state.withLock { state throws(AgentError) in
            var note = state.note
            note.groups = (note.groups ?? []).union([group])
            if note != state.note { try replaceFile(notePath, note.json, isDurable: true) }
            state.note = note
        }
    }

    /// Keeps the table up to date until the task is cancelled.
    func run() async {
        guard !addresses.isEmpty else { return }
        let pause = Self.interval
        await context.controllers.loop(.metadataFilter, retries: pause...pause).run(first: .after(pause)) {
            try await DispatchQueue.global().result {
                self.refresh()
                try self.state.withLock { state throws(AgentError) in try Self.refuseOutage(state) }
            }
            return .after(pause)
        }
    }

    /// Frees the users of assemblies that have left, because a named user may have other work on the machine.
    private func refresh() {
        state.withLock { state in
            let before = state.note
            if let names = try? FileManager.default.contentsOfDirectory(atPath: context.data.runs) {
                let present = Set(names.compactMap { InstanceID($0)?.assembly })
                var note = state.note
                note.users = note.users.filter { present.contains($0.key) }
                if note != state.note, (try? replaceFile(notePath, note.json, isDurable: true)) != nil {
                    state.note = note
                }
            }
            if state.note != before || state.failure != nil { apply(&state) }
        }
    }

    /// Loads the table, and logs a failure once.
    @discardableResult
    private func apply(_ state: inout State) -> Bool {
        let rules = MetadataRules(
            table: "gulp_\(context.data.identity)", addresses: addresses, users: Set(state.note.users.values.joined()),
            groups: state.note.groups ?? [], filtersForwarding: context.configuration.containerEngine != nil)
        do throws(AgentError) { try context.tables.load(rules.script, keepingAt: notePath) } catch {
            if state.failure == nil {
                context.logger.error(
                    "components can reach the cloud's metadata addresses, because the packet filter cannot be installed",
                    metadata: ["error": "\(error)"])
            }
            state.failure = error
            return false
        }
        if state.failure != nil { context.logger.info("the cloud's metadata addresses are closed to components") }
        state.failure = nil
        if !addresses.isEmpty, state.note.hasWorked == nil {
            state.note.hasWorked = true
            try? replaceFile(notePath, state.note.json, isDurable: true)
        }
        return true
    }
}
