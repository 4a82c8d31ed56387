import ArgumentParser
import BackupBucket
import Certificates
import CloudModel
import CloudOperations
import ClusterBuilding
import ClusterPlanning
import GatewayClient

/// The commands for a computer that has lost its files, or has never had them.
extension ClustersCommand {
    struct Find: ClustersSubcommand {
        static let configuration = command(
            "find", "List the clusters that have machines in a cloud. It needs only the cloud's credentials.")

        @Option(help: "A cloud of megam clouds, or a kind such as local or ec2.") var cloud: String
        @OptionGroup var options: Options

        func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            let clusters = try await creator.onThisComputer.clusters(in: cloud)
            var table = Table("NAME", "ID", "ADDRESS", "MACHINES")
            for cluster in clusters {
                table.add(cluster.name ?? "-", cluster.id, cluster.address ?? "-", some(cluster.machines.map(\.name)))
            }
            try desk.print(clusters) { table.text(within: desk.console.width) }
        }
    }

    struct Recover: ClustersSubcommand {
        static let configuration = command(
            "recover", "Give this computer the files of a running cluster, by its recovery key or by an admin's login.")

        @Argument(help: "The cluster's address; megam then asks for the recovery key. Without one, it uses your login.")
        var address: String?
        @OptionGroup var options: Options

        func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            let laptop = try creator.onThisComputer
            let (gateway, key) = try await wayIn(desk)
            guard var record = try await (gateway.get(["recovery"]) as SealedEntry).opened(by: key) else {
                throw CommandFailure(.failed, "that is not the recovery key of the cluster at \(gateway.address)")
            }
            if let other = try desk.files.read(record.name), other.owner != record.owner {
                throw CommandFailure(
                    .failed,
                    "this computer has another cluster called \(record.name); XDG_CONFIG_HOME names a second place for files"
                )
            }
            record.jump = desk.jump
            try laptop.save(record)
            try desk.files.write(Array((record.authority ?? "").utf8), to: desk.files.path(record.name, "crt"))
            let finder = try await desk.finder(for: record.name, of: laptop)
            try await desk.welcome(to: finder.entry, desk.visit(by: finder), replacingLogin: true)
        }

        private func wayIn(_ desk: ClusterCommandContext) async throws -> (GatewayClient, SecretKey) {
            if let address {
                let url = try GatewayAddress(
                    address.contains("://") ? address : ClusterRecord.url(of: address), from: "megam clusters recover")
                return (GatewayClient(unverified: url, timeout: options.global.timeout), try desk.askForRecoveryKey())
            }
            guard case .gateway(let gateway) = try Destination(options.global, desk.environment) else {
                throw CommandFailure(
                    .usage, "give the cluster's address, which megam clusters find shows, or log in as an admin first")
            }
            return (gateway, try await SecretKey(checking: gateway.recoveryKey()))
        }
    }

    struct Restore: ClustersSubcommand {
        static let configuration = command(
            "restore",
            "Make a lost cluster again from its backups off site. It asks for the recovery key and the bucket's keys.")

        @Argument(help: "The cluster.") var name: String
        @Option(help: "The bucket of megam offsite set: s3:https://HOST/BUCKET/PREFIX") var from: String
        @Option(help: "The bucket's region, if the store does not name it.") var region: String?
        @Option(help: "The number of the cluster's backup (default: the newest). Volumes get their newest in any case.")
        var backup: Int?
        @Flag(help: "Do not ask before the lost cluster's voters are deleted, with their disks.") var deleteOldVoters =
            false
        @OptionGroup var wishes: ClusterFlags
        @OptionGroup var options: Options

        func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            var laptop = try creator.onThisComputer
            laptop.mayCopyCredentials = wishes.yes
            try await ClusterRestorer(command: self, laptop: laptop).restore(wishes.order(named: name, desk))
        }
    }
}

extension ClusterCreator {
    var onThisComputer: LaptopCreator {
        get throws {
            if let laptop = self as? LaptopCreator { return laptop }
            throw CommandFailure(.usage, "--platform: this works only from your own computer; leave it out")
        }
    }
}

extension LaptopCreator {
    func clusters(in name: String) async throws -> [FoundCluster] {
        let (cloud, credentials) = try findCloud(name)
        return try await FoundCluster.all(in: cloud, credentials: credentials, environment: desk.environment)
    }

    /// Returns a record by which a cluster can be destroyed, and no more.
    func record(of word: String, foundIn cloud: String) async throws -> ClusterRecord {
        let meant = try await clusters(in: cloud).filter { $0.isMeant(by: word) }
        // A cluster without machines may have left its address and its firewall rules. Only its id leads to them.
        let owner = meant.first.map { CloudOwner(id: $0.id) } ?? CloudOwner(id: word)
        guard meant.count <= 1 else {
            throw CommandFailure(
                .failed, "\(cloud) has several clusters of that name; give one of the ids \(some(meant.map(\.id)))")
        }
        guard !meant.isEmpty || (owner.isSound && word.count > 14 && word.contains(where: \.isNumber)) else {
            throw CommandFailure(
                .failed, "\(cloud) has no cluster \(word); megam clusters find --cloud \(cloud) lists them")
        }
        var record = try ClusterRecord(
            ClusterOrder(name: word, cloud: cloud), in: findCloud(cloud).cloud, caller: nil, at: .now, random: (0, 0))
        (record.owner, record.step) = (owner, .deleting)
        return record
    }
}

extension ClusterCommandContext {
    func askForRecoveryKey() throws -> SecretKey {
        try SecretKey(
            checking: environment.setting("MEGAM_RECOVERY_KEY") ?? console.ask("Recovery key", isSecret: true))
    }
}

extension SecretKey {
    fileprivate init(checking text: String) throws {
        guard let key = SecretKey(recoveryKey: text) else {
            throw CommandFailure(.usage, "a recovery key has 64 hexadecimal digits; copy it again")
        }
        self = key
    }
}
