import Incidents
import LaunchModel
import Operations
import Prometheus
import REST

/// The platform's metrics. Each gateway has all of them, so Prometheus needs only the cluster's address.
extension Launches {
    var metricsRoute: Route {
        .raw(
            .get, "/v2/metrics", "Shows the platform's figures for Prometheus.", access: .admin,
            produces: ["text/plain"]
        ) { call in
            guard call.caller.limits?.assemblies == nil else {
                throw Problem.forbidden("the metrics name all assemblies; make a key without --assembly")
            }
            let (status, snapshot) = (try await self.status(call), try await self.snapshot())
            var page = MetricsPage()
            page.addNodes(of: snapshot.inventory)
            page.addAssemblies(of: snapshot)
            page.addIncidents(status.incidents, snapshot.incidents.listedChannels(for: .admin))
            page.addRisks(of: status, snapshot.inventory)
            return Reply(contentType: MetricsPage.contentType, bytes: Array(page.text.utf8))
        }
    }
}

extension MetricsPage {
    private typealias Labels = [(String, String)]

    fileprivate mutating func addNodes(of inventory: Inventory) {
        let nodes = inventory.nodes.sorted { $0.key < $1.key }
        add("megam_engines", .gauge, "Engines that lead or stand by.", inventory.engines.count)
        add(
            "megam_brake", .gauge, "1 while nothing is moved because too many nodes seem dead.",
            inventory.engineStatus?.value.brake == nil ? 0 : 1)
        add(
            "megam_node_up", .gauge, "1 while the node's agent is registered.",
            nodes.map { ([("node", $0.key)], inventory.presences[$0.key] == nil ? 0 : 1) })
        add(
            "megam_node_drained", .gauge, "1 while the node is drained.",
            nodes.map { ([("node", $0.key)], inventory.drains[$0.key] == nil ? 0 : 1) })
    }

    fileprivate mutating func addAssemblies(of snapshot: ClusterSnapshot) {
        let rows = snapshot.overview(of: .everything).assemblies.map(\.summary).filter {
            $0.wanted?.state == .running && $0.copyOf == nil
        }
        func labels(_ row: AssemblySummary) -> Labels {
            [("assembly", row.name), ("organisation", row.organisation ?? Ownership.standard)]
        }
        add(
            "megam_instances_wanted", .gauge, "Instances of the assembly that should be running.",
            rows.map { (labels($0), $0.expected) })
        add(
            "megam_instances_running", .gauge, "Instances of the assembly that are healthy.",
            rows.map { (labels($0), $0.running) })
    }

    fileprivate mutating func addIncidents(_ open: [IncidentReport], _ channels: [ListedChannel]) {
        add("megam_incidents", .gauge, "Open incidents.", open.count)
        add(
            "megam_incident_open", .gauge, "1 for each open incident.",
            open.map { incident -> (Labels, Int) in
                let labels = [
                    ("incident", "\(incident.id)"), ("kind", incident.kind.rawValue), ("name", incident.name ?? ""),
                    ("organisation", incident.organisation ?? ""), ("silenced", "\(incident.silencedUntil != nil)"),
                ]
                return (labels, 1)
            })
        func labels(_ channel: ListedChannel) -> Labels {
            [("channel", channel.name), ("organisation", channel.organisation ?? "")]
        }
        add(
            "megam_channel_failing", .gauge, "1 while the channel's last attempt has failed.",
            channels.map { (labels($0), $0.status.failure == nil ? 0 : 1) })
        add(
            "megam_channel_waiting_messages", .gauge, "Messages in the channel's outbox.",
            channels.map { (labels($0), $0.waiting) })
    }

    fileprivate mutating func addRisks(of status: ClusterStatus, _ inventory: Inventory) {
        // Prometheus gives every sample a label `instance` of its own.
        let backups = Dictionary(
            status.backups.map { ($0.instance?.description ?? "cluster", $0.time?.milliseconds ?? 0) },
            uniquingKeysWith: Swift.max)
        add(
            "megam_backup_last_success_timestamp_seconds", .gauge, "The time of the last backup; 0 if there is none.",
            backups.sorted(by: <).map { ([("of", $0.key)], $0.value / 1_000) })
        add(
            "megam_certificate_expiry_timestamp_seconds", .gauge,
            "The end of the certificate that the ingress nodes serve for a host.",
            inventory.hosts.hosts.sorted { $0.key < $1.key }.compactMap { host, record -> (Labels, Int64)? in
                record.served.flatMap {
                    record.unusedSince == nil ? ([("host", host)], $0.notAfter.milliseconds / 1_000) : nil
                }
            })
        guard let outlook = status.outlook else { return }
        add(
            "megam_loss_risks", .gauge, "Things that would not come back by themselves after the loss of one machine.",
            Outlook.Risk.Kind.allCases.map { kind in
                ([("kind", kind.rawValue)], outlook.risks.count { $0.kind == kind })
            })
    }
}
