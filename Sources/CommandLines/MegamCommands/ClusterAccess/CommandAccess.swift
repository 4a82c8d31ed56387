import AgentClient
import EtcdClient
import GatewayClient
import LaunchModel
import Operations

/// The part of a ``Cluster`` that runs a person's commands in instances.
public protocol CommandAccess {
    /// Sends input, and returns whether its data was taken.
    typealias SendInput = @Sendable (CommandInput) async throws -> Bool

    /// Passes on a command's events from `started` to `exit`. Any error ends the command, and it is never started twice.
    func runCommand(
        _ request: CommandRequest, in name: String,
        receive: (CommandEvent, _ send: @escaping SendInput) async throws -> Void)
        async throws
}

extension LaunchStore: CommandAccess {
    public func runCommand(
        _ request: CommandRequest, in name: String, receive: (CommandEvent, @escaping SendInput) async throws -> Void
    ) async throws {
        let (assembly, inventory) = try await read(
            name, with: [Keys.nodes, Keys.agents, Keys.reports].map { .prefix($0) })
        let (commands, by) = (CommandClient(as: client), caller ?? "")
        let send: SendInput = { try await commands.send(InputOrder($0, assembly: name, by: by), in: inventory).taken }
        try await commands.start(request, of: assembly, in: inventory, by: by).follow { try await receive($0, send) }
    }
}

extension RemoteCluster: CommandAccess {
    func runCommand(
        _ request: CommandRequest, in name: String, receive: (CommandEvent, @escaping SendInput) async throws -> Void
    ) async throws {
        let path = ["assemblies", name, "commands"]
        let send: SendInput = { [gateway] input in
            let receipt: InputReceipt = try await gateway.send(.post, path + ["input"], body: input, mayRepeat: true)
            return receipt.taken
        }
        var hasEnded = false
        try await gateway.events(path, body: request, mayRepeat: false) { _, json in
            let event: CommandEvent = try gateway.decode(json)
            hasEnded = event.kind == .exit
            try await receive(event, send)
        }
        guard hasEnded else {
            throw OperationError(.refused, "the gateway has ended the command: it stops, or your roles have changed")
        }
    }
}
