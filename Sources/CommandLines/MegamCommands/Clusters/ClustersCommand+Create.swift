import ArgumentParser
import AssemblyFile
import CloudModel
import CloudOperations
import ClusterPlanning
import IngressModel
import MachineBoot

extension ClustersCommand {
    struct Create: ClustersSubcommand {
        static let configuration = command(
            "create", "Create a secure cluster, and print a link that logs in. Repeat it after an interruption.")

        @Argument(help: "The cluster.") var name: String
        @OptionGroup var wishes: ClusterFlags
        @OptionGroup var options: Options

        func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            guard let servers = try wishes.servers() else {
                return try await creator.create(wishes.order(named: name, desk), mayCopyCredentials: wishes.yes)
            }
            try await ServerCreator(creator.onThisComputer).create(wishes.order(named: name, desk), on: servers)
        }
    }

    /// The flags that say what a new or a restored cluster is.
    struct ClusterFlags: ParsableArguments {
        @Option(help: "A cloud of megam clouds, or a kind such as local or ec2.") var cloud: String?
        @Option(help: "In place of a cloud: your own servers with commas between, each as [USER@]HOST[:PORT].") var ssh:
            String?
        @Option(help: ArgumentHelp(ServerCreator.addressHelp)) var address: String?
        @Flag(help: "Join the machines by a private network of WireGuard, as --ssh always does.") var wireguard = false
        @Option(help: "The machines that hold the store and run engines (default: 3).") var machines: Int?
        @Option(help: "The cloud's type of machine (default: the driver's).") var size: String?
        @Option(help: "An image of Debian 12 or 13 with cloud-init (default: the cloud's newest).") var image: String?
        @Option(help: "The size of each machine's disk (default: 30GiB).") var disk: String?
        @Option(help: "Zones with commas between (default: all).") var zones: String?
        @Option(
            help:
                "The folder or URL of the Debian packages (default: .build/packages, that of install.sh, /var/lib/megam/packages)."
        )
        var packages: String?
        @OptionGroup var trustFlags: TrustFlags
        @Option(help: "The most workers to add for launches that do not fit (default: 10).") var maximum: Int?
        @Option(help: "How long a machine may take to boot and join (default: 15m).", transform: duration)
        var joinTimeout: Duration?
        @Option(help: "Your domain. The web UI and routes without a host get names below it.") var domain: String?
        @Flag(help: "Agree to the terms of the ACME service, which then gives public certificates.") var agree = false
        @Option(help: "That service, as for megam certificates acme set (default: letsencrypt).") var acme: String?
        @Option(help: "The PEM file of the authority of a private ACME service.") var acmeTrust: String?
        @Option(help: "An email address for the ACME service. Let's Encrypt sends no mail.") var contact: String?
        @Flag(help: "Open no port for routes, and take no address for the cluster.") var noDoors = false
        @Flag(help: "Do not ask before the cluster gets a copy of your cloud credentials.") var yes = false

        /// Returns nil for a cluster in a cloud.
        func servers() throws -> ServerCreator.Choice? {
            guard (cloud == nil) != (ssh == nil) else {
                throw CommandFailure(.usage, "give either --cloud CLOUD or --ssh SERVER,…")
            }
            guard let ssh else {
                guard address == nil else { throw CommandFailure(.usage, "--address is only for --ssh; leave it out") }
                return nil
            }
            let ofClouds = [
                "machines": machines != nil, "size": size != nil, "image": image != nil, "disk": disk != nil,
                "zones": zones != nil,
                "maximum": maximum != nil, "no-doors": noDoors,
            ]
            if let flag = ofClouds.filter(\.value).keys.min() {
                throw CommandFailure(.usage, "--\(flag) is only for --cloud; leave it out")
            }
            return try ServerCreator.Choice(ssh, addresses: address, field: "--ssh")
        }

        private func unchecked(named name: String) throws -> ClusterOrder {
            var order = ClusterOrder(name: name, cloud: cloud ?? Cloud.ofServers.name)
            order.machines = try servers()?.destinations.count ?? machines
            order.size = size
            order.image = image
            order.zones = zones?.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
            order.packages = packages
            let trust: PackageTrust = try trustFlags.trust()
            order.releaseKey = trust.key
            order.allowUntrusted = trust.allowsUntrusted ? true : nil
            order.maximum = maximum
            order.joinSeconds = joinTimeout.map { Int($0.components.seconds) }
            order.diskBytes = try disk.map { text in
                if let bytes = try? Quantity.bytes(text) { return bytes }
                throw CommandFailure(.usage, "--disk: give a size such as 50GiB")
            }
            order.doors = noDoors ? false : nil
            order.privateNetwork = wireguard || ssh != nil ? true : nil
            order.domain = domain.map { String($0.dropLast($0.hasSuffix(".") ? 1 : 0)).lowercased() }
            order.agree = agree ? true : nil
            order.acme = acme
            order.contact = contact
            order.trusted = try acmeTrust.map(CertificatesCommand.text(in:))
            return order
        }

        func order(named name: String, _ desk: ClusterCommandContext) throws -> ClusterOrder {
            var order = try unchecked(named: name)
            if let (field, fix) = order.mistake {
                let flag =
                    ["name": "the name", "joinSeconds": "--join-timeout", "diskBytes": "--disk"][field] ?? "--\(field)"
                throw CommandFailure(.usage, "\(flag): \(fix)")
            }
            if domain != nil, acme == nil, !agree, desk.canAsk {
                let question =
                    "Public certificates come from Let's Encrypt, whose terms are at https://letsencrypt.org/repository/."
                if desk.agrees(to: question, prompt: "Type yes to agree, or no to go on without them") {
                    order.agree = true
                }
            }
            for warning in try DomainSettings(domain: order.domain).sharedLimitWarnings(with: order.acmeSettings()) {
                desk.console.complain("warning: \(warning)")
            }
            return order
        }
    }
}
