import CloudModel
import EtcdClient
import Incidents
import LaunchModel

/// A cluster on one screen, for `megam status` and the top of the web UI.
package struct ClusterStatus: Codable, Sendable {
    /// The last backup of an instance, or of the cluster.
    package struct Backup: Codable, Sendable {
        /// nil for the cluster's own.
        package var instance: InstanceID?
        /// nil if there is none yet.
        package var time: Timestamp?
        /// Whether the last attempt has failed.
        package var hasFailed: Bool
        /// The component makes and reports them itself, and ``instance`` is its first; nil for false.
        package var isOwn: Bool?
        /// Such backups are more than five minutes behind; nil for false.
        package var isBehind: Bool?
        /// Files are saved while their program may write them; nil for false.
        package var mayBeInconsistent: Bool?
    }

    package var nodes, nodesUp: Int
    /// The assemblies that are wanted running, and those of them that do.
    package var assemblies, assembliesRunning: Int
    /// The leading engine. Without one, no incident is opened.
    package var engine: String?
    /// The IP addresses of the ingress nodes, for DNS.
    package var addresses: [String]
    package var domain: String?
    /// The open ones, the newest first.
    package var incidents: [IncidentReport]
    /// The nodes that reach only the declared ports of other nodes' containers, each with the fix; nil for none.
    package var addressProblems: [String]?
    /// The cluster's own first, then the oldest first.
    package var backups: [Backup]
    /// The cluster's own first, then the failed ones; nil from release 0.4.
    package var drills: [Drill]?
    /// The components with a volume that is in no known backup, as `ASSEMBLY.COMPONENT`; nil from release 0.4.
    package var withoutBackup: [String]?
    /// Whether launches get backups without asking. Only admins of a cluster with a bucket get it.
    package var backsUpAutomatically: Bool?
    /// The number of channels that get messages, and the names of those that fail, each after its organisation.
    package var channels: Int
    package var failingChannels: [String]
    /// nil while a gateway computes the first one.
    package var outlook: Outlook?

    package init(
        _ inventory: Inventory, _ book: IncidentView, drills drillBook: DrillResults, offsite: OffsiteStatus?,
        outlook: Outlook?, for reader: Reader
    ) {
        func sees(_ assembly: String) -> Bool {
            TrialID(ofAssembly: assembly) == nil && reader.sees(assembly: assembly, in: inventory)
        }
        nodes = inventory.nodes.count
        nodesUp = inventory.nodes.keys.count { inventory.presences[$0] != nil }
        let wanted = inventory.specifications.filter {
            inventory.wanted[$0.key]?.value.state == .running && sees($0.key)
        }
        assemblies = wanted.count
        assembliesRunning = wanted.count { name, stored in
            inventory.states[name].map { $0.value.state == .running && $0.value.launch == stored.createRevision }
                ?? false
        }
        engine = inventory.engineLeader?.valueText
        addresses = inventory.outerAddresses
        domain = inventory.hosts.domain.domain
        incidents = book.reports(for: reader, all: false)
        addressProblems = inventory.addressProblems
        backups = offsite.flatMap { reader.isAdmin ? [Backup(time: $0.time, hasFailed: $0.failure != nil)] : nil } ?? []
        backups += Self.backups(in: inventory).filter { sees($0.instance?.assembly ?? "") }
        var drilled: [Drill] = drillBook.rows(in: inventory, areScheduled: offsite?.drillSeconds != nil, of: sees)
        if let offsite, reader.isAdmin { drilled.insert(Drill(ofCluster: offsite), at: 0) }
        drills = drilled
        let unsaved = Set(inventory.unsavedVolumes().map(\.instance.first)).filter { sees($0.assembly) }
        withoutBackup = unsaved.sorted().map { "\($0.assembly).\($0.component)" }
        backsUpAutomatically = offsite.flatMap { reader.isAdmin ? $0.isAutomatic == true : nil }
        let listed = book.listedChannels(for: reader)
        channels = listed.count { $0.kind != .heartbeat }
        failingChannels = listed.filter { $0.status.failure != nil }.map { channel in
            (channel.organisation.map { "\($0)/" } ?? "") + channel.name
        }
        self.outlook = outlook?.shown(at: .now, sees: sees)
    }

    /// Returns the last backup of each instance that has a `backup`, and the components' own ones, the oldest first.
    package static func backups(in inventory: Inventory) -> [Backup] {
        let own = inventory.ownBackups.sorted { $0.key < $1.key }.map { first, own in
            Backup(
                instance: first, time: own.until, hasFailed: own.fault != nil, isOwn: true,
                isBehind: Cause.trouble(of: own, at: .now)?.kind == .ownBackupBehind ? true : nil)
        }
        let saved = inventory.assignments.filter { slot, stored in
            stored.value.component.backup != nil && !stored.value.component.backedUpVolumes(of: slot.instance).isEmpty
        }.sorted { $0.key < $1.key }.map { slot, stored in
            let status = inventory.backupStatus(of: slot.instance, stored.value.component, on: slot.node)
            return Backup(
                instance: slot.instance, time: status?.seenSnapshots.first?.time,
                hasFailed: status?.trouble != nil,
                mayBeInconsistent: inventory.mayBeInconsistent(slot.instance, stored.value.component, on: slot.node))
        }
        let all: [Backup] = (own + saved).filter { $0.instance?.trial == nil }
        return all.sorted { $0.time?.milliseconds ?? .min < $1.time?.milliseconds ?? .min }
    }
}

extension LaunchStore {
    /// It plays the loss of each machine here, which takes long in a large cluster.
    package func status() async throws -> ClusterStatus {
        let cluster = try await wholeCluster()
        let outlook = Outlook(cluster.forecaster(on: try await client.voters(besides: cluster)))
        let offsite = try await client.get(.key(OffsiteStatus.key)).first.flatMap { try? OffsiteStatus(json: $0.value) }
        let book = try await book([.prefix(IncidentKeys.root)])
        let drills = try await drillBook(of: Array(cluster.specifications.keys))
        return ClusterStatus(cluster, book, drills: drills, offsite: offsite, outlook: outlook, for: .admin)
    }
}
