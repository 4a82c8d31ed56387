import APIRequests
import LaunchModel
import Operations
import REST

extension Launches {
    private static let instance = Parameter.path("id", "ASSEMBLY.COMPONENT.INDEX", example: "shop.web.0")

    var changeRoutes: [Route] {
        let (one, name, access) = ("/v2/assemblies/{name}", [Parameters.name], Route.Access.role(.operator))
        let routes: [Route] = [
            .json(.post, "\(one)/stop", "Stops an assembly.", access: access, parameters: name, handler: stop),
            .json(
                .post, "\(one)/start", "Starts an assembly, and retries failed instances.", access: access,
                parameters: name, body: StartOrder.self, handler: start),
            .json(
                .post, "\(one)/scale", "Sets the counts of components.", access: access, parameters: name,
                body: ScaleOrder.self, handler: scale),
            .json(
                .post, "\(one)/restart", "Replaces the runs of components, by the rules of an update.", access: access,
                parameters: name, body: RestartOrder.self, handler: restart),
            .json(
                .post, "\(one)/rollback", "Rolls back to an earlier revision.", access: access, parameters: name,
                body: RollbackOrder.self, handler: rollBack),
            .json(.post, "\(one)/cancel", "Calls an update off.", access: access, parameters: name, handler: cancel),
            .json(
                .delete, one, "Destroys an assembly.", access: access,
                parameters: [Parameters.name, Parameters.volumes, Self.evenIfUsed], handler: destroy),
            .json(
                .post, "/v2/instances/{id}/move", "Moves an instance to another node.", access: access,
                parameters: [Self.instance], body: InstanceMove.self, handler: move),
        ]
        let schedules = Route.json(
            .get, "\(one)/schedules", "Lists the scheduled jobs, with their latest runs.", parameters: name,
            handler: listSchedules)
        return routes.map { $0.conditional() } + [schedules]
    }

    private func stop(_ call: Call) async throws -> WantedChange { try await change(call) { try await $0.stop($1) } }

    private func start(_ call: Call, _ order: StartOrder) async throws -> WantedChange {
        try await change(call) { try await $0.start($1, again: order.again ?? []) }
    }

    private func scale(_ call: Call, _ order: ScaleOrder) async throws -> Revised {
        guard !order.counts.isEmpty else { throw Problem.invalid("counts", #"name a component, as in {"web": 3}"#) }
        do {
            let revised = try await change(call) { try await $0.scale($1, to: order.counts) }
            call.audit(detail: order.counts.map { "\($0)=\($1)" }.sorted().joined(separator: " "))
            return revised
        } catch var problem as Problem where problem.status == 422 {
            problem.errors = [Problem.Detail(field: "counts", message: problem.detail)]
            throw problem
        }
    }

    private func restart(_ call: Call, _ order: RestartOrder) async throws -> Revised {
        let components = order.components ?? []
        let revised = try await change(call) { try await $0.restart($1, components: components) }
        call.audit(detail: components.isEmpty ? nil : Set(components).sorted().joined(separator: " "))
        return revised
    }

    private func listSchedules(_ call: Call) async throws -> ScheduleList {
        let name = call[Parameters.name]
        return try await read(name, as: call.caller) { try await $0.schedules(of: name) }
    }

    private func rollBack(_ call: Call, _ order: RollbackOrder) async throws -> Revised {
        let revised = try await change(call) { try await $0.rollBack($1, to: order.to) }
        call.audit(detail: revised.restores.map { "to revision \($0)" })
        return revised
    }

    private func cancel(_ call: Call) async throws -> Revised {
        try await change(call) { try await $0.cancelUpdate($1) }
    }

    private static let evenIfUsed = Parameter.flag("evenIfUsed", "Also if other assemblies bind it.")

    private func destroy(_ call: Call) async throws -> WantedChange {
        let evenIfUsed = call[Self.evenIfUsed]
        let withVolumes = call[Parameters.volumes]
        call.audit(detail: withVolumes ? "with its volumes" : nil)
        return try await change(call) { try await $0.destroy($1, withVolumes: withVolumes, evenIfUsed: evenIfUsed) }
    }

    private func move(_ call: Call, _ destination: InstanceMove) async throws -> Moving {
        guard let instance = InstanceID(call[Self.instance]) else {
            throw Problem.invalid("id", "must be an instance such as shop.web.0 (ASSEMBLY.COMPONENT.INDEX)")
        }
        guard destination.withData != true || destination.withoutData != true else {
            throw Problem.invalid("withData", "contradicts `withoutData`; give one of them")
        }
        return try await perform(grantChange(of: instance.assembly, call)) {
            if destination.withData == true { return try await $0.moveWithData(instance, to: destination.to) }
            return try await $0.move(instance, to: destination.to, withoutData: destination.withoutData ?? false)
        }
    }
}
