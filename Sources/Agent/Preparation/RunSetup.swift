import AgentCore
import Glibc
import Isolation
import LaunchModel
import LocalNode
import TOSCALifecycle

/// The quick steps that every run needs: its directories and its variables.
struct RunSetup: Sendable {
    let context: NodeContext
    let parts: [any AgentService]
    /// nil in an open cluster.
    let isolation: Isolation?

    /// Creates the run's directories, and sets the variables that are known from the start.
    func begin(
        _ key: RunKey, _ component: ComponentSpecification, organisation: String? = nil, permissions: Permissions? = nil
    ) throws(AgentError) -> PreparedRun {
        let (data, configuration) = (context.data, context.configuration)
        var run = PreparedRun(key, component, in: data)
        if let isolation {
            try isolation.admit(&run, organisation: organisation, permissions: permissions ?? [])
        } else if geteuid() == 0, component.kind == .process {
            // An agent that is not root skips this. The guard then reports that it cannot change the user.
            run.owner = component.user.flatMap(ComponentUser.init)
            if let owner = run.owner, owner.uid != 0 { data.letOthersPass() }
        }
        for path in [run.work, "\(data.folder(of: key.instance))/outputs"] {
            try makeDirectory(path, mode: 0o755)
            try run.takeOver(path)
        }
        if !component.boundNames.isEmpty {
            // The agent writes here, so the component must not own it. A container's group is not known.
            let folder = bindingsFolder(key)
            try makeDirectory(folder, mode: 0o750)
            guard chmod(folder, component.kind == .process ? 0o750 : 0o755) == 0,
                chown(folder, geteuid(), run.owner?.gid ?? getegid()) == 0
            else { throw AgentError(cannot: "set the rights of", folder) }
            run.bindings = bindingsFile(key)
        }
        run.endpoints = configuration.componentEndpoints ?? configuration.endpoints
        if let isolation { run.endpoints = isolation.credentials.endpoints(for: run) }
        run.storeAuthorities = configuration.storeAuthorities
        let ours = [
            "MEGAM_ASSEMBLY": key.instance.assembly, "MEGAM_COMPONENT": key.instance.component,
            "MEGAM_INSTANCE": "\(key.instance)", "MEGAM_INDEX": "\(key.instance.index)",
            "MEGAM_NODE": configuration.nodeName, "MEGAM_NODE_ADDRESS": configuration.advertiseHost,
            "MEGAM_FENCING_TOKEN": "\(key.token)", "MEGAM_PREFIX": Keys.application(key.instance.assembly),
        ]
        run.variables = component.environment.merging(ours) { _, ours in ours }
        run.variables.merge(component.platformValues ?? [:]) { present, _ in present }
        if let trial = key.instance.trial { run.variables[TrialContract.variable] = trial.description }
        return run
    }

    /// Completes a run just before it is created.
    func finish(_ run: inout PreparedRun, _ assignment: Assignment) throws(AgentError) {
        run.variables["MEGAM_REVISION"] = String(assignment.revision ?? 1)
        if let due = assignment.scheduled?.due { run.variables["MEGAM_DUE"] = "\(due)" }
        if run.component.runsLifecycle == true {
            run.variables[LifecycleContract.launchVariable] = String(assignment.launch)
            run.variables[LifecycleContract.attemptVariable] = "\(assignment.generation).\(assignment.revision ?? 1)"
            for (index, piece) in (run.component.scriptInputs ?? []).enumerated() {
                run.variables["\(PlanInputs.variablePrefix)\(index)"] = piece
            }
        }
        do {
            let values = try run.component.expandTemplates(bound: assignment.bound ?? [:], secrets: run.variables)
            run.variables.merge(values) { _, value in value }
        } catch { throw AgentError(error.description) }
        if run.bindings != nil {
            run.variables.merge(try writeBindings(assignment.bound ?? [:], of: run.key)) { own, _ in own }
        }
        for part in parts { try part.amend(&run) }
        try isolation?.finish(&run)
    }

    /// Replaces the file of the bound variables, and returns them. It leaves out any that cannot be a line of it.
    @discardableResult
    func writeBindings(_ bound: BoundVariables, of key: RunKey) throws(AgentError) -> [String: String] {
        let pairs = bound.sorted { $0.key < $1.key }.flatMap(\.value).filter { name, value in
            !name.isEmpty && name == Names.variable(name) && !value.utf8.contains { $0 == 0 || $0 == 10 }
        }
        let variables = Dictionary(pairs.map { ($0.key, $0.value) }) { _, later in later }
        let lines = variables.map { "\($0)=\($1)\n" }.sorted().joined()
        try replaceFile(bindingsFile(key), Array(lines.utf8), mode: 0o644)
        return variables
    }

    private func bindingsFolder(_ key: RunKey) -> String { "\(context.data.folder(of: key.instance))/bindings" }
    private func bindingsFile(_ key: RunKey) -> String { "\(bindingsFolder(key))/variables" }
}
