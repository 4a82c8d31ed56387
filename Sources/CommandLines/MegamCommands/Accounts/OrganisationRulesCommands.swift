import ArgumentParser
import LaunchModel
import Operations

/// The commands for permissions and quotas. These are in the store, so the commands also work without a gateway.
extension OrganisationsCommand {
    private static let permissionHelp: ArgumentHelp =
        "root, user:NAME, node-files, outside-keys, container-engine, metadata, privileged or preview-builds."

    struct Show: StoreCommand {
        static let configuration = command("show", "Show an organisation's permissions, quota and usage.")

        @Argument(help: "The organisation.") var organisation = Ownership.standard
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await session.cluster.organisation(organisation)
            try session.print(status) {
                status.permissionLine + "\n\n" + status.table.text(within: session.console.width)
            }
        }
    }

    struct Grant: StoreCommand {
        static let configuration = command("grant", "Grant permissions, which components need in a secure cluster.")

        @Argument(help: "The organisation.") var organisation: String
        @Argument(help: permissionHelp) var permissions: [String]
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await session.cluster.grant(permissions, to: organisation)
            session.report(status, status.permissionLine)
            session.warn(permissions.compactMap { Permission(name: $0).flatMap(Self.risk) })
        }

        /// Says what a permission gives away beyond its name.
        private static func risk(of permission: Permission) -> String? {
            switch permission {
            case .root: "root lets components read their node's key and reach the cloud's metadata addresses"
            case .nodeFiles: "node-files lets components read any file of their node, also its key"
            case .containerEngine: "container-engine lets containers run as root, and builds as root on the voters"
            case .metadata: "metadata lets components and builds read their machine's cloud credentials and user data"
            case .privileged: "privileged lets containers take over their node, with its key and all that runs there"
            case .previewBuilds: "preview-builds lets everybody who can push a branch build as root on the voters"
            default: nil
            }
        }
    }

    struct Revoke: StoreCommand {
        static let configuration = command("revoke", "Revoke permissions. Runs that need one do not start again.")

        @Argument(help: "The organisation.") var organisation: String
        @Argument(help: permissionHelp) var permissions: [String]
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await session.cluster.revoke(permissions, from: organisation)
            session.report(status, status.permissionLine)
            guard status.needsPermissions else { return }
            session.warn(
                status.assemblies.filter { !$0.lacks.isEmpty }.map {
                    "\($0.assembly) needs \($0.lacks.joined(separator: ", ")): its present runs go on, and no new one "
                        + "starts; megam stop \($0.assembly) ends them"
                })
        }
    }

    struct SetQuota: StoreCommand {
        static let configuration = command("set-quota", "Limit what an organisation's instances may reserve together.")

        @Argument(help: "The organisation.") var organisation: String
        @Option(help: "Such as 8 or 0.5; none removes the limit.") var cores: String?
        @Option(help: "Such as 16GiB; none removes the limit.") var memory: String?
        @Option(help: "A number; none removes the limit.") var instances: String?
        @Option(
            help:
                "The number of machines of its own. With none it gets any number, or 0 if cores or memory are limited.")
        var machines: String?
        @Option(help: "The number of hosts with a path, and TCP ports; none removes the limit.") var routes: String?
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            var change = QuotaChange(cores: cores, memory: memory, instances: instances, machines: machines)
            change.routes = routes
            let status = try await session.cluster.setQuota(of: organisation, to: change)
            session.tell { try session.print(status) { status.table.text(within: session.console.width) } }
            if status.quota.refusal(of: status.usage, beside: Usage(), organisation: organisation) != nil {
                session.warn(["\(organisation) uses more than its quota; nothing is stopped, but it cannot grow"])
            }
        }
    }
}

extension OrganisationStatus {
    fileprivate var permissionLine: String {
        let list = permissions.isEmpty ? "none" : permissions.joined(separator: ", ")
        return printable("permissions of \(name): \(list)" + (needsPermissions ? "" : " (an open cluster needs none)"))
    }

    fileprivate var table: Table {
        var table = Table("ASSEMBLY", "CORES", "MEMORY", "INSTANCES", "MACHINES", "ROUTES", "LACKS")
        func add(_ title: String, _ usage: Usage, routes: Int?, lacks: [String] = []) {
            table.add(
                title, Words.cores(usage.millicores), Words.bytes(usage.memoryBytes), "\(usage.instances)",
                "\(usage.machines)", routes.map { "\($0)" } ?? "", lacks.joined(separator: ", "))
        }
        for share in assemblies { add(share.assembly, share.usage, routes: share.routes, lacks: share.lacks) }
        add("(all)", usage, routes: routes)
        if let trials { add("(trial copies)", trials, routes: nil) }
        table.add(
            "(quota)", quota.millicores.map(Words.cores) ?? "none", quota.memoryBytes.map(Words.bytes) ?? "none",
            quota.instances.map { "\($0)" } ?? "none", quota.machineLimit.map { "\($0)" } ?? "none",
            quota.routes.map { "\($0)" } ?? "none", "")
        if quota.routes == nil { table.remove(column: "ROUTES") }
        if usage.machines == 0, quota.machines == nil { table.remove(column: "MACHINES") }
        if assemblies.allSatisfy(\.lacks.isEmpty) { table.remove(column: "LACKS") }
        return table
    }
}
