import BackupBucket
import Certificates
import CloudModel
import CloudOperations
import ClusterBuilding
import ClusterPlanning
import Foundation
import GatewayClient
import LaunchModel
import Release
import Waiting

/// Carries out `megam clusters restore`: a creation whose first machine restores the store, and then the restores of the volumes.
struct ClusterRestorer {
    let command: ClustersCommand.Restore
    let laptop: LaptopCreator

    private var desk: ClusterCommandContext { laptop.desk }

    func restore(_ order: ClusterOrder) async throws {
        try await laptop.locking(order.name) {
            let start = try await record(for: order)
            var record = try await build(start)
            let report = try await refill(order)
            if report.pending.isEmpty {
                record.awaitsVolumes = nil
                try laptop.save(record)
            }
            try judge(report)
        }
    }

    /// Ends with the welcome, because a person may want to look at the cluster while large volumes are filled.
    private func build(_ start: ClusterRecord) async throws -> ClusterRecord {
        if let servers = try command.wishes.servers() {
            return try await ServerCreator(laptop).build(start, on: servers)
        }
        try laptop.save(start)
        let (record, builder) = try await laptop.carryOut(start)
        try await laptop.welcome(to: start.name, after: builder, recoveryKey: nil)
        return record
    }

    /// Returns the record of an interrupted restore, or else a new one.
    private func record(for given: ClusterOrder) async throws -> ClusterRecord {
        let former = try desk.files.read(given.name)
        // A restore that has failed before its store was in use begins again, and its first machine counts as an old voter.
        if var former, former.awaitsVolumes == true, former.step != .checking, former.blocker == nil || former.hasStore
        {
            guard try former.servers?.map(\.destination) == command.wishes.servers()?.destinations else {
                throw CommandFailure(.failed, former.refusalOfOtherFlags)
            }
            // The backup has filled in what the flags left open.
            var repeated = given
            repeated.agree = nil
            former.resume(with: repeated, jump: desk.jump)
            let needsPackages = former.servers == nil ? !former.hasStore : former.step != .ready
            if needsPackages { former.order = try await desk.trusting(former.order, as: given.wishedTrust) }
            return former
        }
        let key = try desk.askForRecoveryKey()
        let access = try await Bucket(
            BucketAccess(command.from, region: command.region, askingOn: desk.console, desk.environment)
        ).located()
        let (name, label) = try await chooseBackup(in: Bucket(access), key: key)
        if let former, former.owner != label.owner, former.awaitsVolumes == nil {
            throw CommandFailure(.failed, "this computer has another cluster called \(given.name); choose another name")
        }
        let isOnServers = try command.wishes.servers() != nil
        guard !isOnServers || label.voters == nil else {
            throw CommandFailure(.failed, "--ssh: this cluster's pools need a cloud; restore it with --cloud")
        }
        let cloud = isOnServers ? Cloud.ofServers : try laptop.findCloud(given.cloud).cloud
        var order = given
        order.packages = LaptopCreator.packages(given.packages, after: nil)
        order = try await desk.trusting(order, as: given.wishedTrust)
        order.machines = given.machines ?? label.voters.map { min(9, max(1, $0.maximum)) }
        order.diskBytes = given.diskBytes ?? label.voters?.template.diskBytes
        if label.cloud?.kind == cloud.kind { order.size = given.size ?? label.voters?.template.size }
        var record = ClusterRecord(
            order, in: cloud, caller: Session.caller, at: .now, random: (.random(in: 0 ... .max), 0))
        record.jump = desk.jump
        record.founderSuffix = String(record.owner.id.suffix(6))
        if let owner = label.owner, owner.isSound { record.owner = owner }

        let machines =
            isOnServers
            ? [] : try await laptop.builder(for: record).machines(of: record).filter { $0.state != .deleting }
        let failed = former?.awaitsVolumes == true ? former?.founderName : nil
        try await requireSilence(of: label, voters: machines.filter { $0.pool == Handover.voters && $0.name != failed })
        desk.tell("restoring backup \(name.number), of \(Words.time(label.time))")
        if !label.hasAccounts { desk.tell("it lacks people and keys, which were only in the gateway's own database") }
        if label.voters == nil {
            desk.tell("switch the lost cluster's servers off for good, or both clusters would run the applications")
        }
        if let lost = former?.asLost, lost.servers != nil {
            try laptop.save(lost)
            desk.tell("megam clusters destroy \(lost.name) frees those that still run")
        }
        record.awaitsVolumes = true
        record.restoration = .init(
            bucket: access, recoveryKey: key.text, snapshot: name.snapshot, former: label.cloud,
            doomed: isOnServers ? [] : try settle(machines))
        record.restoration?.clientKey = former?.keys?.client
        return record
    }

    private func chooseBackup(in bucket: Bucket, key: SecretKey) async throws -> (BackupLabel.Name, BackupLabel) {
        let all = try await bucket.backups()
        guard let name = all.last(where: { $0.number == command.backup ?? $0.number }) else {
            guard !all.isEmpty else {
                throw CommandFailure(.failed, "\(command.from) has no backup of a cluster; check the prefix")
            }
            for name in all {
                desk.tell("backup \(name.number), of \(Words.time(try await bucket.label(name, key: key).time))")
            }
            throw CommandFailure(.failed, "--backup: choose one of these")
        }
        let label = try await bucket.label(name, key: key)
        guard label.release.compare(Release.version, options: .numeric) != .orderedDescending else {
            throw CommandFailure(
                .failed, "release \(label.release) has made this backup; restore it with that megam and its packages")
        }
        return (name, label)
    }

    /// Two engines with one id would delete each other's machines, and both would run the applications.
    private func requireSilence(of label: BackupLabel, voters: [CloudMachine]) async throws {
        struct Health: Decodable {
            struct Part: Decodable { var state: String }
            var parts: [String: Part]
        }
        let own = voters.compactMap(\.publicAddress)
        var hasAnswered = false
        for host in Set(label.addresses + own).sorted() {
            guard let address = GatewayAddress(ClusterRecord.url(of: host)) else { continue }
            let gateway = GatewayClient(unverified: address, timeout: .seconds(5))
            guard let health: Health = try? await gateway.get(["health"]) else { continue }
            guard health.parts["store"]?.state == "ok" else {
                hasAnswered = true
                continue
            }
            // The cloud may have given a former address to somebody else's cluster.
            let news: AuthorityCertificates? = try? await gateway.get(["authority"])
            guard own.contains(host) || news?.certificates.contains(where: { label.authority.contains($0) }) == true
            else { continue }
            throw CommandFailure(
                .failed,
                "the cluster at \(host) still works, so nothing was done; megam clusters recover \(host) gets you in, and megam clusters destroy ends it"
            )
        }
        // A firewall or a private network may hide a cluster that is well.
        let running = voters.filter { $0.state == .running }.map(\.name).sorted()
        guard !hasAnswered, 2 * running.count > min(5, label.voters?.maximum ?? 1) else { return }
        throw CommandFailure(
            .failed,
            "the voters \(some(running)) still run, and cannot be asked from here; if the cluster is lost, stop them in the cloud's console"
        )
    }

    /// Says what becomes of the lost cluster's machines, and returns the ids of those to delete.
    private func settle(_ machines: [CloudMachine]) throws -> [String] {
        let (voters, workers) = (
            machines.filter { $0.pool == Handover.voters }, machines.filter { $0.pool != Handover.voters }
        )
        if machines.isEmpty {
            desk.tell("this cloud has no machine of the lost cluster; if another one has, delete them there")
        }
        if !workers.isEmpty {
            desk.tell(
                "these machines stay as they are, outside the cluster, until megam machines rm: \(some(workers.map(\.name).sorted()))"
            )
        }
        guard !voters.isEmpty else { return [] }
        desk.tell(
            "the old voters could come back to life, so they will be deleted, with volumes that may be newer than their backups:"
        )
        for voter in voters { desk.tell("    \(voter.name)  \(voter.id)  \(voter.state.rawValue)") }
        guard
            command.deleteOldVoters
                || (desk.canAsk
                    && desk.agrees(to: "Copy what you need from them first.", prompt: "Type yes to delete them"))
        else {
            throw CommandFailure(.failed, "nothing was changed; type yes, or give --delete-old-voters")
        }
        return voters.map(\.id)
    }

    /// Waits while the volumes are filled. The cluster goes on with that if this command ends.
    private func refill(_ order: ClusterOrder) async throws -> RefillReport {
        let remote = try await RemoteShell(
            desk.finder(for: order.name, of: laptop).target(nil), desk.shell(of: order.name))
        let deadline = ContinuousClock.now + .seconds(order.patienceSeconds)
        var told: [InstanceID] = []
        return try await pollForValue(every: .seconds(3)) {
            let report: RefillReport
            do throws(BuildProblem) { report = try await remote.refill() } catch {
                throw CommandFailure(
                    .failed,
                    "the cluster is back; repeat the command to restore its volumes: \(error.detail)")
            }
            if report.pending.isEmpty || .now >= deadline { return report }
            if report.pending != told {
                desk.tell("restoring the volumes of \(some(report.pending.map(\.description)))")
            }
            told = report.pending
            return nil
        }
    }

    private func judge(_ report: RefillReport) throws {
        let copies = Set(report.lostCopies ?? [])
        for first in Set(copies.map(\.first)).sorted() {
            desk.console.complain(
                "warning: \(first.assembly).\(first.component) waits, because the cluster's backup does not hold its data. "
                    + "If the catalogue's PostgreSQL of release 0.4 has an archive, "
                    + "see \"After the loss of the cluster\" in docs/guides/postgres.md")
        }
        for instance in report.lost where !copies.contains(instance) {
            desk.console.complain(
                "warning: \(instance) had no backup outside the cluster, and waits; megam move \(instance) --without-data starts it empty"
            )
        }
        for (instance, refusal) in report.refusals.sorted(by: { $0.key < $1.key }) {
            let replayed = InstanceID(instance).flatMap { report.replays?.contains($0) == true ? $0 : nil }
            let advice =
                replayed.map { "megam backups restore \($0.assembly).\($0.component) tries again" }
                ?? "megam backups restore \(instance) tries again, and megam move \(instance) --without-data starts it empty"
            desk.console.complain(printable("\(instance) is not restored (\(advice)): \(refusal)"))
        }
        guard report.refusals.isEmpty else {
            throw CommandFailure(.assemblyError, "the cluster is back, but not all of its volumes")
        }
        guard let first = report.pending.first else { return }
        throw CommandFailure(
            .timedOut,
            "the cluster is back, and still restores \(some(report.pending.map(\.description))); megam why \(first.assembly) shows how far it is"
        )
    }
}
