import AgentCore
import Foundation
import Guard
import LaunchModel
import LocalNode

/// The orders of a command's attendant, beside the ``ContainerPlan`` of the run.
struct CommandPlan: Record {
    /// The running container to enter; nil for a container of its own.
    var container: String?
    var labels: [String: String]
    /// The value of TERM; nil without a terminal.
    var terminal: String?
    var reachesMetadata: Bool
    /// The folder for ``MountPins``.
    var pinFolder: String?

    static let variable = "GULP_COMMAND"
    static let attendantCommand = "attend-command"
    /// Marks a one-off container with its attendant's pid.
    static let label = "io.megam.command"

    /// Changes a run's settings into those of a one-off container.
    func settings(like run: ContainerSettings, words: [String], marker: String) -> ContainerSettings {
        var settings = run
        settings.entrypoint = Array(words.prefix(1))
        settings.cmd = Array(words.dropFirst())
        settings.labels = labels.merging([Self.label: "\(getpid())"]) { _, own in own }
        let own = variables(marker: marker)
        let replaced = own.map { $0.prefix { $0 != "=" } + "=" }
        settings.env = run.env.filter { variable in !replaced.contains(where: variable.hasPrefix) } + own
        // The credentials and the socket for metrics go with the run.
        settings.hostConfig.mounts.removeAll { $0.readOnly && access($0.source, F_OK) != 0 && errno == ENOENT }
        // Drop the attendant's DNS address. It answers only inside the run's container, and not in this one-off container.
        settings.hostConfig.dns?.removeAll(where: NameServer.addresses.contains)
        settings.makeInteractive(hasTerminal: terminal != nil)
        // The permission has been revoked since the run began. Raw sockets could forge the run's MAC address.
        if !reachesMetadata, run.macPrefix == .metadata, case let dropped = run.hostConfig.capDrop ?? [],
            Set(dropped).isDisjoint(with: ["ALL", "NET_RAW"])
        {
            settings.hostConfig.capDrop = dropped + ["NET_RAW"]
        }
        if let prefix = run.macPrefix, let own = run.macAddress, prefix != .metadata || reachesMetadata {
            // Commands that run at the same time have pids that are close to each other, and so different addresses.
            settings.useBridge(macAddress: prefix.address(beside: own, number: UInt32(getpid())))
        }
        return settings
    }

    func variables(marker: String) -> [String] { ["GULP_RUN=\(marker)"] + (terminal.map { ["TERM=\($0)"] } ?? []) }
}

extension Containers {
    /// Returns the powers of a container's run.
    package static func powers(of run: RunSpecification) throws -> RunPowers {
        let plan = try ContainerPlan(environment: run.environment)
        guard let isConfined = plan.isConfined else { return plan.isPrivileged == true ? .privileged : .unchecked }
        if plan.isPrivileged == true { return .privileged }
        return isConfined ? .confined : .engine(isOnNodeNetwork: plan.settings.hostConfig.networkMode == "host")
    }

    /// Returns the start of the MAC address of a run's container; nil if the engine has chosen it.
    package static func macPrefix(of run: RunSpecification) throws -> MACPrefix? {
        try ContainerPlan(environment: run.environment).settings.macPrefix
    }

    /// Returns the specification of an attendant that runs a command in a run's container, or in one like it.
    package static func attendant(
        of words: [String], beside run: RunDirectory, isOneOff: Bool, terminal: String?, reachesMetadata: Bool,
        pinFolder: String?, _ context: NodeContext
    ) throws(AgentError) -> RunSpecification {
        let container = isOneOff ? nil : ContainerNote.read(in: run.path)?.id
        guard isOneOff || container != nil else { throw AgentError("the instance's container has not started yet") }
        let plan = CommandPlan(
            container: container, labels: LeftoverContainers.ownLabels(context), terminal: terminal,
            reachesMetadata: reachesMetadata, pinFolder: pinFolder)
        var specification = run.specification
        specification.command = context.configuration.ownExecutable
        specification.arguments = [CommandPlan.attendantCommand] + words
        specification.environment[CommandPlan.variable] = String(decoding: plan.json, as: UTF8.self)
        return specification
    }
}
