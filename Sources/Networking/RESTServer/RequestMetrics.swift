import Prometheus
import REST
import Synchronization

/// Counts a server's requests for Prometheus. The labels come from the table, so no client can add series.
public final class RequestMetrics: Sendable {
    private struct Labels: Hashable {
        var method: String
        var route: String
    }

    private struct Figures {
        var countByStatus: [Int: Int] = [:]
        let durations = DurationHistogram()
    }

    private let figures = Mutex<[Labels: Figures]>([:])
    let openStreams = Atomic(0)

    public init() {}

    func count(_ route: Route?, status: Int, duration: Duration) {
        let labels = Labels(method: route?.method.rawValue ?? "other", route: route?.path ?? "none")
        figures.withLock { figures in
            figures[labels, default: Figures()].countByStatus[status, default: 0] += 1
            figures[labels]?.durations.observe(duration)
        }
    }

    package func add(to page: inout MetricsPage, prefix: String) {
        var counts: [([(String, String)], Int)] = []
        var durations: [([(String, String)], DurationHistogram)] = []
        let all = figures.withLock { $0 }.sorted { ($0.key.route, $0.key.method) < ($1.key.route, $1.key.method) }
        for (key, figures) in all {
            let labels = [("method", key.method), ("route", key.route)]
            durations.append((labels, figures.durations))
            for (status, count) in figures.countByStatus.sorted(by: <) {
                counts.append((labels + [("status", "\(status)")], count))
            }
        }
        page.add(prefix + "_requests_total", .counter, "Answered requests.", counts)
        page.add(prefix + "_request_duration_seconds", "Time until an answer begins.", durations)
        page.add(
            prefix + "_open_streams", .gauge, "Open event streams and downloads.", openStreams.load(ordering: .relaxed))
    }
}

extension Route {
    /// Declares `GET /metrics`, with the figures of the process and those that `fill` adds.
    package static func metrics(_ fill: @escaping @Sendable (inout MetricsPage) async -> Void) -> Route {
        raw(.get, "/metrics", "Shows figures for Prometheus.", access: .anyone, produces: ["text/plain"]) { _ in
            var page = MetricsPage()
            await fill(&page)
            page.addProcess()
            return Reply(contentType: MetricsPage.contentType, bytes: Array(page.text.utf8))
        }.hidden()
    }
}
