import AgentCore
import Glibc
import LaunchModel
import NodeKit

/// The quick steps that every run needs: its directories and its variables.
struct RunSetup: Sendable {
    let context: NodeContext
    let parts: [any AgentPart]

    /// Creates the run's directories, and sets the variables that are known from the start.
    func begin(_ key: RunKey, _ component: ComponentSpecification) throws(AgentError) -> PreparedRun {
        let (data, configuration) = (context.data, context.configuration)
        var run = PreparedRun(key, component, in: data)
        // An agent that is not root skips this. The guard then reports that it cannot change the user.
        if geteuid() == 0, component.kind == .process { run.owner = component.user.flatMap(ComponentUser.init) }
        if let owner = run.owner, owner.uid != 0 { data.letOthersPass() }
        for path in [run.work, "\(data.folder(of: key.instance))/outputs"] {
            try makeDirectory(path, mode: 0o755)
            try run.handOver(path)
        }
        run.endpoints = configuration.endpoints
        let ours = [
            "MEGAM_ASSEMBLY": key.instance.assembly, "MEGAM_COMPONENT": key.instance.component,
            "MEGAM_INSTANCE": "\(key.instance)", "MEGAM_INDEX": "\(key.instance.index)",
            "MEGAM_NODE": configuration.nodeName, "MEGAM_NODE_ADDRESS": configuration.advertiseHost,
            "MEGAM_FENCING_TOKEN": "\(key.token)", "MEGAM_PREFIX": Keys.application(key.instance.assembly),
        ]
        run.variables = component.environment.merging(ours) { _, ours in ours }
        return run
    }

    /// Completes a run just before it is created.
    func finish(_ run: inout PreparedRun) throws(AgentError) {
        for part in parts { try part.amend(&run) }
    }
}
