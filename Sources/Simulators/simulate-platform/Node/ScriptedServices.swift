import AgentClient
import AgentCore
import GRPC
import Isolation
import LaunchModel
import LocalNode
import NIOCore

@testable import Agent

/// Stands in for the programs that an agent drives: the guards, HAProxy, restic, apt and systemd. It also serves the agent's port.
final class ScriptedServices: NodeServices, SimulatedServer, SingleThreaded, @unchecked Sendable {
    let runtimes: Runtimes
    let parts: [any AgentService]
    let collection: LogCollection
    private let context: NodeContext
    private let agent: SimulatedProcess
    private let volumes: ScriptedVolumes
    private let door: ScriptedIngress

    var isolation: Isolation? { nil }
    var diskProbe: DiskProbe? { nil }
    var machine: Machine { agent.machine }
    var process: SimulatedProcess? { agent }
    var isListening: Bool { agent.isAlive }
    var isPaused: Bool { machine.world.now < agent.pausedUntil }

    init(_ context: NodeContext, of agent: SimulatedProcess, emit: @escaping @Sendable (Event) -> Void) {
        self.context = context
        self.agent = agent
        runtimes = Runtimes(
            process: ScriptedRuntime(data: context.data, agent: agent, kind: .process),
            others: [ScriptedRuntime(data: context.data, agent: agent, kind: .container)])
        collection = LogCollection(context)
        volumes = ScriptedVolumes(context: context, machine: agent.machine, emit: emit)
        door = ScriptedIngress(context: context, machine: agent.machine)
        parts = [volumes, door, ScriptedIsolation(), ScriptedMaintenance(context, on: agent.machine)]
    }

    func receive(_ wishes: [InstanceID: DesiredInstance], areAll: Bool) {}

    func refresh(_ record: inout NodeRecord) async {}

    func record(port: Int) async -> NodeRecord {
        let configuration = context.configuration
        var record = NodeRecord(
            name: machine.name, address: machine.address, agentAddress: "\(machine.address):\(port)",
            labels: configuration.labels, capacity: configuration.capacity, version: configuration.version)
        record.features = [Feature.revisions.rawValue, Feature.containers.rawValue, Capability.trialWalls.name]
        record.features? += Capability.names(of: .agent)
        if configuration.isDoor { record.features?.append(Capability.doors.name) }
        record.architecture = "amd64"
        return record
    }

    func serve(_ metrics: MetricsService, during body: (_ port: Int) async throws -> Void) async throws {
        machine.world.network.listen(self, on: Machine.agentPort)
        try await body(Machine.agentPort)
    }

    func accept(_ call: ServerCall) {
        call.onMessage = { [self] message in
            do {
                call.respond(ByteBuffer(bytes: try answer(call.path, Array(message.readableBytesView))))
            } catch {
                call.fail(GRPCStatus(.failedPrecondition, "\(error)"))
            }
        }
    }

    private func answer(_ path: String, _ request: [UInt8]) throws -> [UInt8] {
        if path == NodeCheck.method { return door.check(try NodeCheck.Query(json: request)).json }
        if path == ImageLookup.method {
            var missing = ImageLookup.Answer(reason: "no registry is simulated")
            missing.isMissing = true
            return missing.json
        }
        guard path == VolumeLink.Method.control.rawValue, let (call, _) = VolumeCall.parse(request) else {
            preconditionFailure("the simulated agent does not serve \(path)")
        }
        return try volumes.answer(call)
    }
}

/// Scripted runs call nothing, so their copies need no network isolation.
private struct ScriptedIsolation: AgentService, CopyIsolating {
    func check(_ component: ComponentSpecification) {}
}
