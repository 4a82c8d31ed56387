import Synchronization
import Waiting

/// The agent's tables of nftables. It remembers their scripts, so that the tables can be restored when another program has
/// deleted them, as a reload of the machine's firewall does.
package final class OwnTables: Sendable {
    /// A table as the kernel lists it.
    package struct Found: Hashable, Sendable {
        /// It differs when the table has been made anew, such as from a copy that the owner has saved.
        package var handle: Int
        package var rules: Int

        package init(handle: Int, rules: Int) {
            self.handle = handle
            self.rules = rules
        }
    }

    private struct Loaded {
        var script: String
        var stamp: Int
        var isUrgent: Bool
        /// The number of rules and, once it has been listed, the handle of each `FAMILY NAME`.
        var rules: [String: Int]
        var handles: [String: Int] = [:]
    }

    private struct State {
        /// By stem.
        var loaded: [String: Loaded] = [:]
        var stamp = 0
        /// How often the tables of each stem were found missing or changed.
        var losses: [String: Int] = [:]
    }

    /// Wakes the one task that restores the tables. A first table, or a new interface, may give it work.
    package let changes = Wakeup()
    /// Held while `nft` runs, so that an old script never replaces a newer one.
    private let turn = Mutex(())
    private let state = Mutex(State())

    package init() {}

    package var isEmpty: Bool { state.withLock { $0.loaded.isEmpty } }
    /// The number of loads so far. A listing says nothing about the later ones.
    package var stamp: Int { state.withLock { $0.stamp } }

    /// Whether the last script with this stem has left a table.
    package func has(stem: String) -> Bool { state.withLock { $0.loaded[stem] != nil } }

    /// Returns how often the tables of this stem have had to be restored.
    package func countLosses(ofStem stem: String) -> Int { state.withLock { $0.losses[stem] ?? 0 } }

    /// Runs a script as one transaction, in place of the last one with this stem. It blocks.
    ///
    /// - Parameters:
    ///   - stem: a copy of the script stays in the file `STEM.nft`, where a person can read it.
    ///   - isUrgent: it is restored before the others, which may open the network paths that it closes.
    package func load(_ script: String, keepingAt stem: String, isUrgent: Bool = false) throws(AgentError) {
        let wasEmpty = isEmpty
        try turn.withLock { _ throws(AgentError) in try loadInTurn(script, stem, isUrgent: isUrgent) }
        if wasEmpty { changes.signal() }
    }

    private func loadInTurn(_ script: String, _ stem: String, isUrgent: Bool) throws(AgentError) {
        try PacketFilter.load(script, keepingAt: stem)
        let rules = Self.countRules(in: script)
        state.withLock { state in
            state.stamp += 1
            let loaded = Loaded(script: script, stamp: state.stamp, isUrgent: isUrgent, rules: rules)
            state.loaded[stem] = rules.isEmpty ? nil : loaded
        }
    }

    /// Loads the scripts again whose tables are not as they have left them. It blocks.
    ///
    /// - Parameter stamp: the ``stamp`` from before the listing.
    /// - Returns: the restored tables, and the last failure.
    package func restore(missingIn listing: [String: Found], at stamp: Int) -> (tables: [String], failure: AgentError?)
    {
        turn.withLock { _ in
            var (restored, failure) = ([String](), AgentError?.none)
            let all = state.withLock { $0.loaded }.sorted { $0.value.isUrgent && !$1.value.isUrgent }
            for (stem, loaded) in all where loaded.stamp <= stamp {
                let isIntact = loaded.rules.allSatisfy { table, rules in
                    listing[table].map { $0.rules == rules && $0.handle == loaded.handles[table] ?? $0.handle } == true
                }
                if isIntact {
                    state.withLock { $0.loaded[stem]?.handles = listing.mapValues(\.handle) }
                    continue
                }
                state.withLock { $0.losses[stem, default: 0] += 1 }
                do throws(AgentError) {
                    try loadInTurn(loaded.script, stem, isUrgent: loaded.isUrgent)
                    restored += loaded.rules.keys
                } catch { failure = error }
            }
            return (restored.sorted(), failure)
        }
    }

    /// Counts by `FAMILY NAME`. Our scripts have a line for each rule, and for each start and end of a table or a chain.
    package static func countRules(in script: String) -> [String: Int] {
        var (counts, table, isInChain) = ([String: Int](), "", false)
        for line in script.split(separator: "\n") {
            if line == "}" {
                isInChain = false
            } else if isInChain {
                if !line.hasPrefix("type ") { counts[table, default: 0] += 1 }
            } else if line.hasPrefix("chain ") {
                isInChain = true
            } else if line.hasPrefix("table "), line.hasSuffix(" {") {
                table = String(line.dropFirst("table ".count).dropLast(2))
                counts[table] = 0
            }
        }
        return counts
    }
}
