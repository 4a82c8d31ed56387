import AgentCore
import Containers
import LocalNode

/// Lists the runtimes and services that an agent is made of.
enum ServiceList {
    /// Returns the runtimes beside the one for processes.
    static func runtimes(_ context: NodeContext, process: ProcessRuntime, isolatedEngine: IsolatedEngine?) throws
        -> [any Runtime]
    {
        try ContainerRuntime(context, process: process, isolatedEngine: isolatedEngine).map { [$0] } ?? []
    }

    /// Returns the services, in the order in which they prepare and amend a run.
    static func all(
        _ context: NodeContext, isolatedEngine: IsolatedEngine?, commands: InstanceCommands, volumes: NodeVolumes,
        runtimes: Runtimes
    )
        async throws -> [any AgentService]
    {
        let files = NodeFiles(context)
        var always: [any AgentService] = [
            files, VolumeContents(files: files), NodeMessaging(context, volumes: volumes), try Telemetry(context),
        ]
        let findProcesses: @Sendable (RunKey) async -> RunProcesses? = { await runtimes.of($0).processes(of: $0) }
        let ports = RunPorts(context, processes: findProcesses)
        always.append(NodeCommands(context, commands: commands, ports: ports))
        always.append(IngressNode(context))
        if let backups = OffsiteBackups(volumes: volumes, files: files) { always.append(backups) }
        if let maintenance = await Maintenance(context, files: files) { always.append(maintenance) }
        if let firewall = NodeFirewall(context, beside: always, findProcesses: findProcesses) {
            always.append(firewall)
        }
        always.append(await NodeNames(context) { ContainerRuntime.locate($0, in: context.data) })
        guard let builds = ImageBuilds(context, files: files, isolatedEngine: isolatedEngine),
            let images = NodeImages(context, isolatedEngine: isolatedEngine)
        else {
            return always
        }
        return always + [builds, images]
    }
}
