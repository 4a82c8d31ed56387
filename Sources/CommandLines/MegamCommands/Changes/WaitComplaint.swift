import LaunchModel
import Operations
import Synchronization
import Waiting

/// Why an assembly is not where it should be when the time to wait for it is over: how its instances ended, and what they wrote last.
struct WaitComplaint: Sendable {
    let session: Session
    let name: String

    private static let lastLines: Int64 = 3

    /// To be put behind a sentence; empty if nothing is known.
    var text: String {
        get async {
            guard let detail = try? await session.cluster.show(name) else { return "" }
            let state = detail.state
            var text = state.map { "; " + ($0.reason ?? "it \($0.state.phrase)") } ?? ""
            if let rollout = state?.rollout { text += "; \(rollout)" }
            guard let (slot, report) = trouble(detail) else { return text }
            let why = report.unhealthy.map { "is unhealthy: \($0)" } ?? report.lastEnd?.text ?? report.reason
            if let why, !text.contains(why) { text += "; \(slot.instance) on \(slot.node) \(why)" }
            let lines = await lastLines(slot)
            if !lines.isEmpty { text += "; it wrote: \(lines.joined(separator: " / "))" }
            return text
        }
    }

    /// The first instance that ended by itself or is unhealthy.
    private func trouble(_ detail: AssemblyDetail) -> (Slot, Report)? {
        detail.instances.lazy.compactMap { place -> (Slot, Report)? in
            guard let node = place.node, let report = place.report, report.state != .running,
                report.state != .completed,
                report.lastEnd != nil || report.reason != nil || report.unhealthy != nil
            else { return nil }
            return (Slot(instance: place.instance, node: node), report)
        }.first
    }

    private func lastLines(_ slot: Slot) async -> [String] {
        let lines = Mutex<[LogLine]>([])
        _ = try? await within(.seconds(3)) {
            try await session.cluster.logs(
                of: "\(slot.instance)", tail: Self.lastLines, since: nil, follow: false, connectTimeout: .seconds(2)
            ) { news in
                guard case .lines(let batch) = news, batch.node == slot.node else { return }
                // Skip the agent's own lines, because they repeat the report.
                lines.withLock { $0 += batch.lines.filter { $0.stream != .agent } }
            }
        }
        return lines.withLock { $0 }.suffix(Int(Self.lastLines)).map {
            Words.shortened(printable(String(decoding: $0.text, as: UTF8.self)), to: 200)
        }
    }
}
