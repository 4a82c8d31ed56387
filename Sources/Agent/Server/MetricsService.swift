import GRPC
import Glibc
import LocalNode
import Prometheus
import StatusPages

/// Serves `/metrics` on the agent's port.
struct MetricsService: AgentService {
    let loop: NodeLoop
    let dataDirectory: String

    var httpPrefix: String? { "/metrics" }

    func makeService(firstMethod: Int) -> (any RPCLoopService)? { StatusPages(metrics: page) }

    private func page() async -> MetricsPage {
        var page = await loop.figures.page
        var disk = statvfs()
        if statvfs(dataDirectory, &disk) == 0 {
            page.add(
                "megam_agent_disk_free_bytes", .gauge, "Free space on the file system of the agent's data.",
                Double(disk.f_bavail) * Double(disk.f_frsize))
        }
        return page
    }
}
