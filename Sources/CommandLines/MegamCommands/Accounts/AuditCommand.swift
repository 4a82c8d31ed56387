import AccountModel
import ArgumentParser
import GatewayClient
import LaunchModel

struct AuditCommand: AccountCommand {
    static let configuration = command("audit", "List who did what through a gateway, newest first.")

    @Option(help: "Only this person's.") var by: String?
    @Option(help: "Only this organisation's.") var organisation: String?
    @Option(help: "Only about this assembly, node, person or key.") var subject: String?
    @Option(help: "Only actions that contain this text.") var action: String?
    @Option(help: "done, refused, failed or unknown.") var outcome: String?
    @Option(help: "Only from this time, day or age on, such as 2h.", transform: { try timeSpan($0).lowerBound })
    var since: Int64?
    @Option(help: "Only up to this time, day or age.", transform: { try timeSpan($0).upperBound + 1 })
    var until: Int64?
    @Option(help: "The most entries to list.") var limit: Int = 100
    @OptionGroup var global: GlobalOptions

    func run(_ gateway: GatewayClient, _ session: Session) async throws {
        guard limit > 0 else { throw CommandFailure(.usage, "--limit must be at least 1") }
        func time(_ milliseconds: Int64?) -> String? { milliseconds.map { "\(Timestamp(milliseconds: max(0, $0)))" } }
        var query: GatewayClient.Query = [
            "by": by, "organisation": organisation, "subject": subject, "action": action, "outcome": outcome,
            "since": time(since), "until": time(until),
        ]
        var rows: [AuditEntry] = []
        while rows.count < limit {
            query["limit"] = String(min(1_000, limit - rows.count))
            let page: GatewayClient.Page<AuditEntry> = try await gateway.get(["audit"], query: query)
            rows += page.items
            guard let next = page.next else { break }
            query["cursor"] = next
        }
        try session.print(rows, in: Table("TIME", "BY", "ACTION", "SUBJECT", "OUTCOME", "DETAIL")) { table, row in
            table.add(
                Words.time(row.time), row.by + (row.keyName.map { " (key \($0))" } ?? ""), row.action,
                row.subject ?? "-", row.outcome.rawValue, row.detail ?? "")
        }
    }
}
