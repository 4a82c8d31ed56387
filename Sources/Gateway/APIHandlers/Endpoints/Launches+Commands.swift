import AgentClient
import AssemblySources
import Operations
import REST

/// The routes of `megam exec`, `run` and `forward`, and of the web UI's console.
extension Launches {
    var commandRoutes: [Route] {
        let path = "/v2/assemblies/{name}/commands"
        return [
            .events(
                posting: path, "Runs a command in an instance.", parameters: [Parameters.name],
                body: CommandRequest.self, of: CommandEvent.self, handler: startCommand
            )
            .audited()
            .described(
                "The events are `started`, `stdout`, `stderr` and `exit`. Closing the stream ends the command. "
                    + "With `port` and an empty `command`, input and output are those of a connection to that port."),
            .json(
                .post, "\(path)/input", "Sends input to a command of the caller's.", parameters: [Parameters.name],
                body: CommandInput.self, handler: sendInput
            ).unaudited(),
        ]
    }

    private func startCommand(_ call: Call, _ request: CommandRequest) async throws -> EventFeed {
        let grant = try await grantChange(of: call[Parameters.name], call)
        if let (field, text) = request.complaint { throw Problem.invalid(field, text) }
        // Viewers read the audit too.
        let redaction = grant.snapshot.redaction(of: grant.name)
        let words = redaction.hide(request.port ?? request.command.joined(separator: " "))
        let verb = request.port != nil ? "forward" : request.oneOff == true ? "run" : "exec"
        call.audit(detail: "\(verb): \(words)")
        try await call.writeAudit()
        let (assembly, places) = (try grant.assemblySnapshot().assembly, grant.snapshot.places(of: grant.name))
        let command = try await explainingAgents {
            try await commands.start(request, of: assembly, in: places, by: call.caller.email)
        }
        call.audit(detail: "\(verb) \(command.instance): \(words)")
        return EventFeed { send in
            try await self.explainingAgents {
                try await command.follow { try await send(ServerEvent($0, name: $0.kind.rawValue)) }
            }
        }
    }

    /// It does not ask the store, so that a command goes on while that is away. The agent checks that the caller has
    /// started this command.
    private func sendInput(_ call: Call, _ input: CommandInput) async throws -> InputReceipt {
        let name = call[Parameters.name]
        var known = await view.latest
        // Another gateway may have started the command, and this one may be behind.
        if known?.places(of: name).nodes[input.node] == nil { known = try await snapshot() }
        let caller = try call.caller.about(known?.original(of: name) ?? name)
        guard let known, let owner = known.organisation(of: name), caller.may(.viewer, in: owner) else {
            throw LaunchStore.notFound(name, among: []).problem
        }
        try caller.require(.operator, in: owner)
        let order = InputOrder(input, assembly: name, by: call.caller.email)
        return try await explainingAgents { try await commands.send(order, in: known.places(of: name)) }
    }

    private func explainingAgents<Value>(_ body: () async throws -> Value) async throws -> Value {
        try await explaining {
            do { return try await body() } catch let error as OperationError {
                guard error.kind == .refused, error.cause.code == .unavailable else { throw error }
                throw Problem.unavailable(.agent, error.description)
            }
        }
    }
}
