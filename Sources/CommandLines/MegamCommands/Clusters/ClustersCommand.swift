import ArgumentParser
import CloudModel
import CloudOperations
import ClusterBuilding
import ClusterPlanning
import Foundation
import LaunchModel

/// A command about whole clusters. It needs no store, and a gateway only with `--platform`.
protocol ClustersSubcommand: ParsableCommand {
    var options: ClustersCommand.Options { get }
    func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws
}

extension ClustersSubcommand {
    func run(_ environment: [String: String], _ console: any Console) async throws {
        let desk = try ClusterCommandContext(options, environment, console)
        try await run(options.platform ? PlatformCreator(options.global, desk) : LaptopCreator(desk: desk), desk)
    }
}

struct ClustersCommand: ParsableCommand {
    static let configuration = command(
        "clusters", "Create, restore and destroy whole clusters in a cloud or on your own servers.",
        [
            List.self, Create.self, Login.self, SSH.self, Destroy.self, Find.self, Recover.self, Restore.self,
            Inside.self, Restic.self,
        ])

    struct Options: ParsableArguments {
        @Flag(help: "The clusters of the platform that you are logged in to, and not those of this computer.")
        var platform = false

        @Option(
            help: "Let SSH go through this [USER@]HOST[:PORT], with your own SSH settings. create keeps it for later.")
        var jump: String?

        @OptionGroup var global: GlobalOptions
    }

    struct List: ClustersSubcommand {
        static let configuration = command("list", "List the clusters.")

        @OptionGroup var options: Options

        func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            let clusters = try await creator.list()
            var table = Table("NAME", "CLOUD", "STATE", "MACHINES", "AGE", "URL")
            for cluster in clusters {
                let isBusy = [.creating, .destroying].contains(cluster.state)
                table.add(
                    cluster.name, cluster.cloud, cluster.state.rawValue, "\(cluster.machines)",
                    Words.age(since: cluster.created), cluster.url ?? "-",
                    notes: [isBusy ? cluster.doing : nil, cluster.message].compactMap(\.self))
            }
            try desk.print(clusters) { table.text(within: desk.console.width) }
        }
    }

    struct Login: ClustersSubcommand {
        static let configuration = command(
            "login", "Let all commands go to a cluster, as its first admin, and print a link for the browser.")

        @Argument(help: "The cluster.") var name: String
        @OptionGroup var options: Options

        func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            let finder = try await desk.finder(for: name, of: creator)
            try await desk.welcome(to: finder.entry, desk.visit(by: finder), replacingLogin: true)
            // A cluster that 0.3 has created gets its record here, so that another computer can recover it.
            guard !options.platform, let record = try desk.files.read(name), record.step == .ready,
                let voter = try? await finder.target(nil), voter.isVerified
            else { return }
            _ = try? await RemoteShell(voter, desk.shell(of: name)).enrol(record)
        }
    }

    struct SSH: ClustersSubcommand {
        static let configuration = command("ssh", "Open a shell as root on a machine of a cluster.")

        @Argument(help: "The cluster.") var name: String
        @Option(help: "A machine of megam machines (default: the first one, or else another voter).") var machine:
            String?
        @Argument(parsing: .postTerminator, help: "A command in place of the shell, after --.") var words: [String] = []
        @OptionGroup var options: Options

        func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            let target = try await desk.finder(for: name, of: creator).target(machine)
            if !target.isVerified {
                desk.console.complain(
                    "warning: the cluster does not report this machine's host key, so ssh trusts the first that it sees"
                )
            }
            let arguments =
                ["ssh"]
                + (try desk.shell(of: name).arguments(
                    for: target, running: words.isEmpty ? nil : words.joined(separator: " ")))
            setenv("SHELL", SecureShell.commandShell, 1)
            // ssh inherits the mask of this thread, in which the runtime has blocked all signals.
            var none = sigset_t()
            pthread_sigmask(SIG_SETMASK, &none, nil)
            signal(SIGPIPE, SIG_DFL)
            execvp("ssh", arguments.map { strdup($0) } + [nil])
            throw CommandFailure(
                .failed, "ssh cannot be started: \(String(cString: strerror(errno))); install OpenSSH's client")
        }
    }

    struct Destroy: ClustersSubcommand {
        static let configuration = command(
            "destroy", "Delete a cluster, with all its machines and their data, or remove it from your own servers.")

        @Argument(help: "The cluster.") var name: String
        @Flag(help: "Do not ask.") var yes = false
        @Flag(help: "On your own servers: delete the volumes and the store too, without asking.") var deleteData = false
        @Flag(help: "Delete only its record and keys, and leave the machines alone.") var forget = false
        @Option(help: "Look for it in this cloud, by its name or id, if this computer has no record of it.") var cloud:
            String?
        @OptionGroup var options: Options

        func run(_ given: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
            if !options.platform, !forget, cloud == nil, try desk.files.read(name)?.servers != nil {
                return try await ServerCreator(given.onThisComputer).destroy(
                    name, isConfirmed: yes, deletesData: deleteData)
            }
            guard !deleteData || !forget else {
                throw CommandFailure(.usage, "--forget deletes nothing on the machines; leave --delete-data out")
            }
            var creator = given
            let own = cloud == nil ? nil : try desk.files.read(name)
            if let cloud, let own, own.cloud.name != cloud || own.servers != nil {
                throw CommandFailure(
                    .usage,
                    "--cloud: this computer's \(name) is in \(own.cloud.name); for one in \(cloud), give the id that megam clusters find --cloud \(cloud) shows"
                )
            }
            if let cloud, own == nil {
                var laptop = try given.onThisComputer
                laptop.found = try await laptop.record(of: name, foundIn: cloud)
                creator = laptop
            }
            let lines =
                forget ? ["megam will no longer reach or delete the machines of \(name)."] : try await losses(creator)
            for line in lines { desk.tell(line) }
            try desk.console.confirm([], isGiven: yes)
            try await creator.destroy(name, forgetting: forget)
            try desk.removeFiles(of: name)
            try desk.print([forget ? "forgotten" : "destroyed": name]) {
                forget ? "\(name) is forgotten\n" : "\(name) is destroyed; nothing is left in the cloud\n"
            }
        }

        private func losses(_ creator: any ClusterCreator) async throws -> [String] {
            let machines = try await creator.machines(of: name).sorted { $0.name < $1.name }
            return [
                "This deletes the cluster \(name), its address and firewall rules, and \(Words.count(machines.count, "machine")) with all data:"
            ]
                + machines.map { "    \($0.name)  \($0.id)  \($0.publicAddress ?? $0.address ?? "")" }
        }
    }

    /// A creator runs this on the first machine, by SSH.
    struct Inside: StoreCommand {
        enum Errand: String, ExpressibleByArgument {
            case takeOver = "take-over"
            case report, enrol, revive, refill, advertise, facts

            case standDown = "stand-down"
        }

        static let configuration = CommandConfiguration(commandName: "inside", shouldDisplay: false)

        @Argument var errand: Errand
        @Option var machine: String?
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            guard let store = session.directStore else { throw CommandFailure(.usage, "this needs --endpoints") }
            let cluster = NewCluster(client: store.client)
            switch errand {
            case .takeOver:
                let handover = try Handover(json: Array(FileHandle.standardInput.readToEnd() ?? Data()))
                try await session.console.write(cluster.takeOver(handover, environment: session.environment).json)
            case .report: try await session.console.write(cluster.report().json)
            case .standDown: try await session.console.write(cluster.standDown()?.json ?? [])
            case .enrol:
                let record = try ClusterRecord(json: Array(FileHandle.standardInput.readToEnd() ?? Data()))
                try await session.console.write(cluster.enrol(record))
            case .revive:
                guard let machine else { throw CommandFailure(.usage, "this needs --machine") }
                try await cluster.revive(on: machine)
            case .advertise:
                try await cluster.advertise(ServerHandover(json: Array(FileHandle.standardInput.readToEnd() ?? Data())))
            case .facts:
                let facts = try await CheckupFacts(askingIn: session)
                try session.console.write(Array(JSONEncoder().encode(facts)))
            case .refill: try await session.console.write(cluster.refill().json)
            }
        }
    }
}
