import APIHandlers
import AssemblySources
import LaunchModel
import Operations
import REST

/// Launches, shows, operates and deletes assemblies.
extension CAMP {
    static let assembliesPath = "\(root)/assemblies"
    private static let name = Parameter.path("name", "The assembly.")
    private static let component = Parameter.path("component", "The component.")

    var assemblyRoutes: [Route] {
        let (one, name, rest) = ("\(Self.assembliesPath)/{name}", Self.name, Parameter.path("rest", "The resource."))
        let common = [
            Self.get(Self.assembliesPath, find: listAssemblies),
            Self.get(one, [name]) { try await view($0).assembly },
            Self.get("\(one)/{rest*}", [name, rest]) { try await view($0).resource(below: $0[rest]) },
            Self.route(
                .post, Self.assembliesPath, "Launches a CAMP plan.", Submission.parameters,
                accepts: Submission.mediaTypes, handler: launch
            )
            .limitingBody(to: SourceFile.maximumBytes),
            Self.route(.delete, one, "Destroys an assembly.", [name]) { call in
                try await change(in: call) { _ = try await $0.destroy(call[name]) }
                return Reply(status: 204)
            },
        ]
        return common + Operation.allCases.flatMap(routes(of:))
    }

    private func routes(of operation: Operation) -> [Route] {
        let owner = operation.isOfComponent ? "/components/{component}" : ""
        let path = "\(Self.assembliesPath)/{name}\(owner)/operations/\(operation)"
        let parameters = operation.isOfComponent ? [Self.name, Self.component] : [Self.name]
        let find: @Sendable (Call) async throws -> Resource = { call in
            let owner = operation.isOfComponent ? "components/\(call[Self.component])/" : ""
            return try await view(call).resource(below: "\(owner)operations/\(operation)")
        }
        let run = Self.route(.post, path, operation.summary, parameters, accepts: ["application/json"]) { call in
            let resource = try await find(call)
            let component = operation.isOfComponent ? call[Self.component] : ""
            try await change(in: call) {
                try await operation.run(on: call[Self.name], component, body: call.body, in: $0)
            }
            return try .json(resource.representation(at: call.head.baseURL), status: 202)
        }
        return [Self.get(path, parameters, find: find), run]
    }

    private func view(_ call: Call) async throws -> AssemblyView {
        let detail = try await launches.detail(call[Self.name], for: call.caller)
        return AssemblyView(detail: detail, origin: try await plans.origins(of: [detail.name])[detail.name], time: .now)
    }

    private func change(in call: Call, _ body: (LaunchStore) async throws -> Void) async throws {
        let detail = try await launches.detail(call[Self.name], for: call.caller)
        call.audit(subject: detail.name, organisation: detail.organisation ?? Ownership.standard)
        _ = try await launches.change(detail.name, as: call.caller) { store in
            try await body(store)
            return NoContent()
        }
    }

    private func listAssemblies(_ call: Call) async throws -> Resource {
        let names = try await launches.assemblies(for: call.caller).map(\.name)
        return Resource(
            .assemblies, at: Self.assembliesPath,
            [
                "assembly_links": .links(names.map { Link(path: "\(Self.assembliesPath)/\($0)", name: $0) }),
                "parameter_definitions_uri": .uri(Description.parametersPath("launch")),
            ])
    }

    private func launch(_ call: Call) async throws -> Reply {
        let submission = try await Submission.read(call)
        let (bytes, plan) = try await content(of: submission, in: call)
        let organisation = try await launches.choose(submission.organisation ?? plan?.organisation, for: call.caller)
        call.audit(organisation: organisation)
        if let plan, plan.organisation != organisation {
            throw Problem.invalid(
                "organisation", "the plan belongs to \(plan.organisation); register it in \(organisation) too")
        }
        if let complaint = submission.name.flatMap(Names.complaint(about:)) { throw Problem.invalid("name", complaint) }
        let labels = try await reading(bytes, inputs: submission.inputs) { plan?.labels ?? $0.labels }
        let name = submission.name ?? labels.name.asName
        let waiting = try await launches.waitingSettings(of: name, in: organisation, for: call.caller)
        let loaded = try await reading(bytes, inputs: submission.inputs) {
            try $0.load(name: name, inputs: submission.inputs, waiting: waiting)
        }
        call.audit(subject: loaded.specification.name, organisation: organisation)
        let launched = try await launches.launch(loaded, organisation: organisation, as: call.caller)
        // The launch is stored, so the answer is 201 even if the store now goes away.
        let origin = try? await plans.record(
            Origin(plan: plan?.id, labels: labels), of: launched.name, launch: launched.launch)
        return try call.reply(201, with: Resource(loaded.specification, origin: origin, skew: "CREATING"))
    }
}
