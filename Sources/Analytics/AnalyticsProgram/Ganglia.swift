import Analytics
import AnalyticsModel
import ArgumentParser
import HostPort
import LaunchModel
import Logging
import Prometheus
import REST
import TextParsing

struct GangliaFlags: ParsableArguments {
    @Option(help: .init("Pushes the newest samples to this UDP port of a gmond.", valueName: "host:port"))
    var gmond: String?

    @Option(help: .init("The pause between two pushes.", valueName: "duration"))
    var gmondInterval = "15s"

    @Option(help: .init("Serves the XML that gmetad polls.", valueName: "host:port"))
    var gangliaListen: String?

    @Option(help: .init("The cluster's name in that XML.", valueName: "name"))
    var gangliaCluster = "megam"

    @Flag(help: "Leaves out the figures of instances.")
    var gangliaNodesOnly = false
}

/// The exports to Ganglia that the flags ask for: a push to gmond, a port for gmetad, or both.
struct Ganglia: Sendable {
    private struct CannotListen: Error, CustomStringConvertible { let description: String }

    private let push: GmondPush?
    private let interval: Duration
    private let address: HostAndPort?
    private let cluster: String
    private let withInstances: Bool

    init(_ flags: GangliaFlags) throws {
        func readAddress(_ flag: String, _ text: String) throws -> HostAndPort {
            try readFlag(flag, text, "HOST:PORT") { HostAndPort($0).flatMap { $0.port > 0 ? $0 : nil } }
        }
        push = try flags.gmond.map { try readAddress("gmond", $0) }.map { GmondPush(host: $0.host, port: $0.port) }
        address = try flags.gangliaListen.map { try readAddress("ganglia-listen", $0) }
        interval = try readFlag("gmond-interval", flags.gmondInterval, "a duration from 1s to 60s") {
            TimeText.age($0).flatMap { (1_000...60_000).contains($0) ? Duration.milliseconds($0) : nil }
        }
        cluster = try readFlag("ganglia-cluster", flags.gangliaCluster, "up to 128 ASCII letters, digits and ._-") {
            GangliaHost.word($0) == $0 ? $0 : nil
        }
        withInstances = !flags.gangliaNodesOnly
    }

    /// Opens the port for gmetad, and pushes to gmond until the task is cancelled.
    ///
    /// - Parameter isSecure: the port then answers only on loopback.
    func run(_ newest: NewestSamples, isSecure: Bool, logger: Logger) async throws {
        let hosts = { @Sendable in GangliaHost.list(newest.health, withInstances: withInstances) }
        if let address {
            let port = GangliaPort(cluster: cluster, isLocal: isSecure, hosts: hosts)
            do { try await port.listen(host: address.host, port: address.port) } catch {
                throw CannotListen(
                    description: "--ganglia-listen: cannot listen on \(address): \(error); choose another address")
            }
        }
        await push?.run(every: interval, logger: logger, hosts: hosts)
    }

    func addMetrics(to page: inout MetricsPage) {
        guard let push else { return }
        page.add(
            "megam_analytics_gmond_failures_total", .counter, "Pushes to gmond that have failed.", push.failureCount)
    }
}

extension NewestSamples {
    var health: [NodeHealth] {
        nodes.map { NodeHealth($0.record, frame: $0.frame, isReachable: $0.isReachable, now: .now) }
    }
}
