import ArgumentParser
import LaunchModel
import Operations

struct PlanCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan", abstract: "Show what launching or updating with a file would do, instance by instance.",
        usage: "megam plan <file> [<options>]\nmegam plan <name> --input <name=value> [<options>]",
        discussion:
            "It changes nothing. The nodes are the likely ones; the engine chooses when it acts.\n\n\(CommandStatus.help)"
    )

    @OptionGroup var next: UpdateSource
    @Option(
        help: "The organisation, if the assembly is not launched yet (default: \"default\", or else your first one).")
    var organisation: String?
    @Flag(help: "As for megam launch, if the assembly is not launched yet.")
    var ownMachines = false
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        if let complaint = organisation.flatMap(Names.complaint(about:)) {
            throw ValidationError("--organisation: \(complaint)")
        }
    }

    func run(in session: Session) async throws {
        let plan: Plan
        switch try await next.open(in: session) {
        case .file(var file):
            file.hasOwnMachines = ownMachines
            plan = try await session.cluster.plan(file, organisation: organisation)
        case .inputs(let inputs): plan = try await session.cluster.plan(inputs)
        }
        try session.print(plan) {
            var table = Table("INSTANCE", "ACTION", "NODE", "FIELDS")
            for step in plan.instances {
                let nodes = [step.from, step.to == step.from ? nil : step.to].compactMap(\.self)
                table.add(
                    "\(step.instance.component).\(step.instance.index)", step.action.rawValue,
                    nodes.isEmpty ? "-" : nodes.joined(separator: " → "), step.fields.joined(separator: ", "),
                    notes: step.reason.map { [$0] } ?? [])
            }
            let changes = plan.changes.map { "    \($0.line)\n" }.joined()
            let builds = plan.buildLines.map { "    \($0)\n" }.joined()
            var machines = Table("NEW MACHINE", "POOL", "SIZE", "ZONE")
            for machine in plan.machines ?? [] {
                machines.add(machine.name ?? "to be made", machine.pool, machine.size, machine.zone ?? "-")
            }
            let tables = plan.machines == nil ? [table] : [table, machines]
            return "\(Self.headline(plan))\n\(changes)\(builds)"
                + tables.map { "\n" + $0.text(within: session.console.width) }.joined()
        }
        session.warn(plan.warnings)
    }

    private static func headline(_ plan: Plan) -> String {
        guard let revision = plan.revision else { return "\(plan.name) is not launched; megam launch would do this" }
        if !plan.changed, let image = plan.unknownImages?.first {
            return "cannot tell whether \(plan.name) is up to date: the look-up of image \(printable(image)) has failed"
        }
        return plan.changed
            ? "megam update would change revision \(revision) of \(plan.name)"
            : "nothing to change: \(plan.name) is at revision \(revision)"
    }
}

extension Plan {
    /// Names its builds for people.
    var buildLines: [String] { (builds ?? []).map { "the image of \(printable($0)) will be built first" } }
}
