import EtcdClient
import Inspection
import LaunchModel
import Operations

/// Why an assembly is not where it should be when the time to wait for it is over: how its instances ended, and what they wrote last.
struct WaitComplaint: Sendable {
    let session: Session
    let name: String

    private static let lastLines: Int64 = 3

    /// To be put behind a sentence; empty if nothing is known.
    var text: String {
        get async {
            let ranges: [KeyRange] = [
                .key(Keys.state(name)), .prefix(Keys.agents), .prefix(Keys.reports), .prefix(Keys.nodes),
            ]
            guard let inventory = try? await session.store.inventory(ranges) else { return "" }
            let state = inventory.states[name]?.value
            var text = state.map { "; it is \($0.state)\($0.reason.map { ": \($0)" } ?? "")" } ?? ""
            if let rollout = state?.rollout { text += "; \(rollout)" }
            guard let (slot, report) = trouble(inventory) else { return text }
            let why = report.unhealthy.map { "is unhealthy: \($0)" } ?? report.lastEnd?.text ?? report.reason
            if let why, !text.contains(why) { text += "; \(slot.instance) on \(slot.node) \(why)" }
            let lines = await lastLines(slot, inventory)
            if !lines.isEmpty { text += "; it wrote: \(lines.joined(separator: " / "))" }
            return text
        }
    }

    /// The first instance that ended by itself or is unhealthy.
    private func trouble(_ inventory: Inventory) -> (Slot, Report)? {
        inventory.slots(of: name).lazy.compactMap { slot -> (Slot, Report)? in
            guard let report = inventory.reports[slot], report.state != .running, report.state != .completed,
                report.lastEnd != nil || report.reason != nil || report.unhealthy != nil
            else { return nil }
            return (slot, report)
        }.first
    }

    private func lastLines(_ slot: Slot, _ inventory: Inventory) async -> [String] {
        guard let address = inventory.nodes[slot.node]?.value.agentAddress else { return [] }
        let agents = AgentLogs(connectTimeout: .seconds(2))
        let lines = try? await within(.seconds(3)) {
            let stream = try await agents.ask(address, slot.instance, tail: Self.lastLines, follow: false)
            var lines: [String] = []
            while let response = try await stream.next() {
                // Skip the agent's own lines, because they repeat the report.
                lines += response.lines.filter { $0.stream != .agent }.map { String(decoding: $0.text, as: UTF8.self) }
            }
            return lines
        }
        await agents.close()
        return (lines ?? nil)?.suffix(Int(Self.lastLines)).map { Words.shortened(printable($0), to: 200) } ?? []
    }
}
