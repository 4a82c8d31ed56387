import AnalyticsModel
import Logging
import Prometheus

/// # OTLPExport: sends the archive's lines and samples to a receiver of OTLP/HTTP
///
/// ```
///  AnalyticsArchive ── unsent rows ──► Exporter ── RequestBody ──► Receiver ──► Loki, a Collector, …
///         ▲                            │   ▲                          │
///         └─────── the cursor ─────────┘   └─── SendPlan ◄── Outcome ─┘
/// ```
///
/// The archive is the only buffer, and its cursor moves only after the receiver has answered. So every row arrives at
/// least once, or is counted and logged as refused or deleted. Each signal has its own exporter, with one request at a
/// time. The archive has hidden secrets and repaired text that is not UTF-8 before a row gets here.
package struct OTLPExport: Sendable {
    private let exporters: [Exporter]

    /// Without receivers it does nothing. The archive must queue the kinds of their signals.
    package init(_ receivers: [Receiver], archive: AnalyticsArchive, logger: Logger) {
        exporters = receivers.map { receiver in
            var logger = logger
            logger[metadataKey: "signal"] = "\(receiver.signal)"
            logger[metadataKey: "receiver"] = "\(receiver.shownURL)"
            return Exporter(receiver.signal, archive: archive, logger: logger) { await receiver.send($0) }
        }
    }

    /// Sends until the task is cancelled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            for exporter in exporters { group.addTask { await exporter.run() } }
        }
    }

    /// Sentences about present troubles, which anyone may read: they hold no address and no text of the receiver.
    package var complaints: [String] { exporters.flatMap(\.complaints) }

    /// Adds the families `megam_analytics_otlp_…`.
    package func addMetrics(to page: inout MetricsPage) {
        let all = exporters.map { (labels: [("signal", $0.signal.rawValue)], figures: $0.figures) }
        func add(_ name: String, _ help: String, _ value: (Exporter.Figures) -> Int64) {
            let kind: MetricsPage.Kind = name.hasSuffix("_total") ? .counter : .gauge
            page.add("megam_analytics_otlp_" + name, kind, help, all.map { ($0.labels, value($0.figures)) })
        }
        add("sent_total", "Lines or samples in requests that the receiver has accepted.") { $0.sent }
        add("refused_total", "Lines or samples that the receiver has refused permanently.") { $0.refused }
        add("deleted_total", "Lines or samples that left the archive before they were sent.") { $0.deleted }
        add("failures_total", "Requests that have failed.") { $0.failures }
        add("waiting", "Lines or samples that are not sent yet.") { $0.waiting }
        add("lag_seconds", "The age of the next line or sample to send.") { $0.lagSeconds }
        add("at_risk", "1 while unsent data has used half of --keep-size or --keep-age.") { $0.isAtRisk ? 1 : 0 }
    }
}

/// OTLP's names for the two kinds of data.
package enum Signal: String, Sendable, CaseIterable {
    case logs, metrics

    package var kind: Retention.Kind { self == .logs ? .lines : .samples }
}
