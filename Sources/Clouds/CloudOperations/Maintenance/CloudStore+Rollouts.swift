import CloudModel
import ClusterPlanning
import EtcdClient
import GRPC
import LaunchModel
import MachineBoot
import NIOCore
import Operations
import Trust

extension CloudStore: MaintenanceAccess {
    package func rollout() async throws -> MaintenanceStatus {
        let last: RollingMaintenance? = try await client.get(.key(Keys.rollout)).first.map { try decode($0) }
        var news = MaintenanceStatus(last)
        news.releaseKey = try await knownReleaseKey()
        return news
    }

    private func knownReleaseKey() async throws -> String? {
        guard let stored = try await client.get(.key(ReleaseKey.key)).first else { return nil }
        let key: ReleaseKey = try decode(stored)
        return key.fingerprint
    }

    package func upgrade(_ order: UpgradeOrder) async throws -> MaintenanceStatus {
        let allowsUntrusted = order.allowUntrusted == true
        if let fix = ClusterOrder.complaint(aboutReleaseKey: order.releaseKey, allowsUntrusted: allowsUntrusted) {
            throw OperationError.field("releaseKey", fix)
        }
        let offer = try await offered(by: order)
        let packages = offer.packages
        let known = try await knownReleaseKey()
        let trust = PackageTrust(key: order.releaseKey ?? known, allowsUntrusted: allowsUntrusted)
        let signer = try Self.signer(of: packages, signed: offer.signed, by: trust)
        try await requireUsableAccounts(with: packages)
        let nodes = try await store.nodes().nodes
        try Self.requirePackaged(nodes.filter(\.up))
        try await requireArchitectures(in: packages, for: nodes.map(\.record))
        let newKey: String? = signer == known ? nil : signer
        var keyWrites: [Transaction.Operation] = []
        if let newKey { keyWrites.append(.put(ReleaseKey.key, ReleaseKey(fingerprint: newKey).json)) }
        var news = try await begin(alsoWriting: keyWrites) { rollout in
            rollout.packages = packages
            rollout.mayRaiseFormats = order.raiseFormats == true
        }
        news.warnings += nodes.filter { !$0.up }.map {
            "\($0.record.name) is down; an older build there is upgraded when it returns"
        }
        news.releaseKey = signer ?? known
        if signer == nil { news.warnings.append(trust.notice) }
        if let newKey {
            news.warnings.append("from now on the cluster takes only packages of the release key \(newKey)")
        }
        return news
    }

    /// A pool counts even without machines, because the engines have only these packages for its next one.
    private func requireArchitectures(in packages: PackageSet, for nodes: [NodeRecord]) async throws {
        for node in nodes {
            let names: [String] = [PackageSet.agent] + (node.system?.services.keys.sorted() ?? [])
            guard let architecture = node.architecture,
                let complaint = packages.complaint(about: node.name, architecture: architecture, needing: names)
            else { continue }
            throw OperationError.field("packages", complaint)
        }
        for stored in try await client.get(.prefix(CloudKeys.pools)).kvs {
            guard let pool = try? Pool(json: stored.value), pool.maximum > 0, let architecture = pool.architecture
            else { continue }
            let names = PackageFile.packages(for: pool.template.services)
            let subject = "the pool \(pool.name)"
            if let complaint = packages.complaint(about: subject, architecture: architecture, needing: names) {
                throw OperationError.field("packages", "\(complaint), or give the pool another --size")
            }
        }
    }

    /// The nodes install only files with the digests of `packages`, so this one check holds for all of them.
    private static func signer(of packages: PackageSet, signed: SignedSums?, by trust: PackageTrust) throws -> String? {
        let files: [PackageFile] = packages.files.compactMap { PackageFile(name: $0.name, sha256: $0.sha256) }
        do { return try trust.signer(of: files, signed: signed) } catch {
            throw OperationError(.refused, "the packages are refused: \(error)", cause: .init(.conflict))
        }
    }

    /// Older gateways would refuse their database, and nobody could log in to upgrade them again.
    private func requireUsableAccounts(with packages: PackageSet) async throws {
        guard let stored = try await client.get(.key(Keys.oldestRelease)).first else { return }
        let oldest: OldestRelease = try decode(stored)
        if oldest.admits(packages.version) { return }
        throw OperationError(
            .refused,
            "second factors or sign-on are switched on, so nobody could log in to a gateway of \(packages.version); give packages of \(oldest.release) or later",
            cause: .init(.conflict))
    }

    private func offered(by order: UpgradeOrder) async throws -> (packages: PackageSet, signed: SignedSums?) {
        guard (order.url == nil) != (order.files == nil) else {
            throw OperationError.field("url", "give either this or files")
        }
        var files = order.files ?? []
        var signed = order.signed
        if let url = order.url {
            guard signed == nil else { throw OperationError.field("signed", "give this only with files") }
            let site: PackageSite
            do { site = try await PackageSite.read(at: url, environment: environment) } catch {
                throw OperationError.field("url", error.detail)
            }
            files = site.newestBuild.map { PackageSet.File(name: $0.name, sha256: $0.sha256) }
            signed = site.signed
        }
        let versions = Set(files.map { PackageFile(name: $0.name)?.version })
        guard versions.count == 1, case let version?? = versions.first,
            case let packages = PackageSet(
                version: version, files: files, url: order.url.map { $0.hasSuffix("/") ? $0 : $0 + "/" }),
            packages.isSound
        else {
            throw OperationError.field(
                "packages", "give the files of one version, named as gulpd_VERSION_ARCHITECTURE.deb")
        }
        return (packages, signed)
    }

    package func reboot(_ order: RebootOrder) async throws -> MaintenanceStatus {
        guard [order.nodes?.isEmpty == false, order.all == true, order.waiting == true].count(where: \.self) == 1 else {
            throw OperationError.field("nodes", "name some, or give one of all and waiting")
        }
        let nodes = try await store.nodes().nodes
        for name in order.nodes ?? [] where !nodes.contains(where: { $0.record.name == name && $0.up }) {
            throw OperationError.missing(
                "there is no live node", name, as: .node, among: nodes.filter(\.up).map(\.record.name),
                otherwise: "megam nodes lists them")
        }
        let chosen = nodes.filter { node in
            node.up
                && (order.all == true || order.nodes?.contains(node.record.name) == true
                    || (order.waiting == true && node.record.system?.needsReboot == true))
        }
        guard !chosen.isEmpty else {
            // Store nothing, so that the record of the last upgrade or round of reboots is kept.
            var news = MaintenanceStatus(nil)
            news.message = "no machine waits for a reboot"
            return news
        }
        try Self.requirePackaged(chosen)
        return try await begin { $0.reboots = chosen.map(\.record.name) }
    }

    package func cancelRollout() async throws -> MaintenanceStatus {
        while let stored = try await client.get(.key(Keys.rollout)).first {
            var rollout: RollingMaintenance = try decode(stored)
            guard rollout.state == .running else { return MaintenanceStatus(rollout) }
            rollout.isCancelled = true
            if try await replaceRollout(stored, by: rollout) { return MaintenanceStatus(rollout) }
        }
        return MaintenanceStatus(nil)
    }

    private static func requirePackaged(_ nodes: [NodeList.Node]) throws {
        let others = nodes.filter { $0.record.system == nil }.map(\.record.name)
        guard !others.isEmpty else { return }
        throw OperationError(
            .refused,
            "gulpd on \(some(others)) does not run as root from a package of 0.4 or later; install one there by apt",
            cause: .init(.upgradeNeeded))
    }

    /// Starts an upgrade or a round of reboots. An order for the one that is under way returns that one.
    ///
    /// - Parameter writes: commit in the transaction that starts it, or alone if the order joins. A refusal skips them.
    private func begin(
        alsoWriting writes: [Transaction.Operation] = [], _ describe: (inout RollingMaintenance) -> Void
    ) async throws -> MaintenanceStatus {
        var rollout = RollingMaintenance(
            id: String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16), since: .now, by: store.caller)
        describe(&rollout)
        while true {
            let stored = try await client.get(.key(Keys.rollout)).first
            let former = stored.flatMap { try? RollingMaintenance(json: $0.value) }
            if let former, former.state == .running {
                if former.id == rollout.id
                    || (former.packages?.version == rollout.packages?.version
                        && Set(former.reboots).isSubset(of: rollout.reboots) && !former.isCatchingUp)
                {
                    try Self.requireSameFiles(rollout.packages, as: former.packages)
                    if !writes.isEmpty { _ = try await client.change(Transaction().then(writes), mayRepeat: true) }
                    return MaintenanceStatus(former)
                }
                throw OperationError(
                    .refused, "the cluster is busy (\(former.sentence)); wait, or run megam upgrade --cancel",
                    cause: .init(.conflict))
            }
            // Only a round of reboots keeps `stated`, the packages of the last completed upgrade. It is dropped after an
            // upgrade that stopped midway, because the nodes then run different builds.
            rollout.stated =
                rollout.packages == nil && (former?.packages == nil || former?.state == .done) ? former?.stated : nil
            guard try await replaceRollout(stored, by: rollout, alsoWriting: writes) else { continue }
            var news = MaintenanceStatus(rollout)
            news.warnings = await store.engineWarning().map { [$0] } ?? []
            return news
        }
    }

    /// Two builds may have one version, and a signature holds only for its digests. The files' place may differ.
    private static func requireSameFiles(_ ordered: PackageSet?, as running: PackageSet?) throws {
        guard let ordered, let running else { return }
        func digests(of packages: PackageSet) -> Set<[String]> { Set(packages.files.map { [$0.name, $0.sha256] }) }
        if digests(of: ordered) == digests(of: running) { return }
        throw OperationError(
            .refused,
            "the cluster is busy (an upgrade to other packages of \(running.version) is under way); wait, or run megam upgrade --cancel",
            cause: .init(.conflict))
    }

    private func replaceRollout(
        _ stored: KeyValue?, by rollout: RollingMaintenance, alsoWriting writes: [Transaction.Operation] = []
    ) async throws -> Bool {
        let write = Transaction.if(.modRevision(.key(Keys.rollout), .equal, stored?.modRevision ?? 0))
        let change = write.then(.put(Keys.rollout, rollout.json)).then(writes)
        return try await client.change(change, mayRepeat: true).succeeded
    }

    package func run(_ task: StoreTask) async throws -> StoreTask.Answer {
        let list = try await store.nodes()
        guard let node = list.nodes.first(where: { $0.up && $0.storeRole == .voter && $0.record.system != nil })?.record
        else {
            throw OperationError(.refused, "no voter runs an agent from a package of 0.4 or later; use gulpctl on one")
        }
        do {
            let agent = try await client.connect(
                toAgentOf: node.name, at: EtcdEndpoint(node.agentAddress), mustBeVoter: true, timeout: .seconds(5))
            defer { Task { await agent.close() } }
            return try await StoreTask.Answer(
                json: agent.unary(path: StoreTask.method, message: task.json, timeout: .minutes(10)))
        } catch let error as RPCError {
            throw OperationError(.refused, "\(node.name): \(error.message)")
        }
    }
}
