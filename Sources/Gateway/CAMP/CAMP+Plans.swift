import APIHandlers
import AssemblySources
import Foundation
import LaunchModel
import REST

/// Registers, shows, relabels and deletes plans.
extension CAMP {
    static let plansPath = "\(root)/plans"
    private static let id = Parameter.path("plan", "The plan.")

    var planRoutes: [Route] {
        let (one, id) = ("\(Self.plansPath)/{plan}", Self.id)
        return [
            Self.get(Self.plansPath, find: listPlans),
            Self.get(one, [id]) { try await resource(of: plan($0[id], for: $0.caller)) },
            Self.route(.get, "\(one)/package", "Downloads a CAMP plan as it was sent.", [id], handler: download),
            Self.route(
                .post, Self.plansPath, "Registers a CAMP plan.", Submission.parameters, accepts: Submission.mediaTypes,
                handler: register
            )
            .limitingBody(to: PlanStore.maximumBytes),
            Self.route(
                .patch, one, "Relabels a CAMP plan.", [id], accepts: ["application/json-patch+json"], handler: patch
            ).limitingBody(to: 64 << 10),
            Self.route(.delete, one, "Deletes a CAMP plan.", [id], handler: deletePlan),
        ]
    }

    /// Returns the bytes that a request brings or refers to, and the registered plan in the second case.
    func content(of submission: Submission, in call: Call) async throws -> (bytes: [UInt8], plan: PlanRecord?) {
        switch submission.source {
        case .value(let bytes): return (bytes, nil)
        case .reference(let field, let uri):
            let rest = Self.path(of: uri, at: call.head.baseURL).split(separator: "/")
            guard rest.count >= 2, rest[0] == "plans", rest.count == 2 || rest.dropFirst(2) == ["package"] else {
                throw Problem.invalid(
                    field, "names no plan of this gateway, and nothing is fetched; send the file itself")
            }
            do {
                let record = try await plan(String(rest[1]), for: call.caller)
                try call.caller.require(.operator, in: record.organisation)
                return (try await plans.package(of: record), record)
            } catch let problem as Problem where problem.status == 404 { throw Problem.invalid(field, problem.detail) }
        }
    }

    /// Reads a plan apart from the server's threads. CAMP answers a wrong plan with 400, where /v2 has 422.
    func reading<Value: Sendable>(
        _ bytes: [UInt8], inputs: [String: String] = [:], _ body: @escaping @Sendable (PlanFile) throws -> Value
    ) async throws -> Value {
        do {
            return try await explaining(hiding: Redaction(inputs: inputs)) {
                try await ReadingThreads.run { try body(PlanFile(bytes)) }
            }
        } catch let problem as Problem where problem.status == 422 {
            throw Problem(400, problem.detail, cause: problem.cause, errors: problem.errors)
        }
    }

    /// Returns the part of a relative or absolute URI that lies below the root. A foreign URI stays as it is.
    private static func path(of uri: String, at base: String) -> Substring {
        let start = ["\(base)\(root)/", "\(root)/", "../", "./"].first(where: uri.hasPrefix)
        return uri.dropFirst(start?.count ?? 0)
    }

    private func plan(_ id: String, for caller: Caller) async throws -> PlanRecord {
        guard let record = try await plans.record(id), caller.may(.viewer, in: record.organisation) else {
            throw PlanStore.missing(id)
        }
        return record
    }

    private func planToChange(in call: Call) async throws -> PlanRecord {
        let record = try await plan(call[Self.id], for: call.caller)
        call.audit(subject: record.labels.name, organisation: record.organisation)
        try call.caller.require(.operator, in: record.organisation)
        return record
    }

    private func resource(of record: PlanRecord) async throws -> Resource {
        Resource(record, try await plans.attributes(of: record))
    }

    private func listPlans(_ call: Call) async throws -> Resource {
        let seen = try await plans.all().filter { call.caller.may(.viewer, in: $0.organisation) }
        return Resource(
            .plans, at: Self.plansPath,
            [
                "plan_links": .links(seen.map { Link(path: $0.path, name: $0.labels.name) }),
                "parameter_definitions_uri": .uri(Description.parametersPath("register")),
            ])
    }

    private func register(_ call: Call) async throws -> Reply {
        let submission = try await Submission.read(call)
        let organisation = try await launches.choose(submission.organisation, for: call.caller)
        call.audit(organisation: organisation)
        guard submission.inputs.isEmpty else { throw Problem.invalid("inputs", "give them when the plan is launched") }
        let bytes = try await content(of: submission, in: call).bytes
        let (labels, attributes) = try await reading(bytes) { plan in
            try plan.check()
            return (plan.labels, plan.attributes)
        }
        var record = PlanRecord(
            id: UUID().uuidString.lowercased(), organisation: organisation, labels: labels, bytes: bytes.count)
        record.labels.name = submission.name ?? labels.name
        if let complaint = record.labels.complaint { throw Problem.invalid("name", complaint) }
        call.audit(subject: record.labels.name, organisation: organisation)
        record = try await plans.add(record, attributes: attributes, package: bytes)
        return try call.reply(201, with: Resource(record, attributes))
    }

    /// Viewers do not get the file, because it may hold the defaults of secret inputs.
    private func download(_ call: Call) async throws -> Reply {
        let record = try await plan(call[Self.id], for: call.caller)
        try call.caller.require(.operator, in: record.organisation)
        return Reply(contentType: "application/octet-stream", bytes: try await plans.package(of: record))
    }

    private func patch(_ call: Call) async throws -> Reply {
        let record = try await planToChange(in: call)
        let steps = try JSONBody.decode([PatchStep].self, from: call.body)
        let attributes = try await plans.attributes(of: record)
        let changed = try await plans.change(record.id) { record in
            record.labels = try Labels(
                patching: Resource(record, attributes).representation(at: call.head.baseURL), by: steps)
        }
        return try call.reply(200, with: Resource(changed, attributes))
    }

    private func deletePlan(_ call: Call) async throws -> Reply {
        let record = try await planToChange(in: call)
        let names = try await launches.assemblyNames(of: record.organisation)
        let users = try await plans.origins(of: names).filter { $0.value.plan == record.id }.keys.sorted()
        guard users.isEmpty else {
            throw Problem.conflict(
                "the plan is in use; first delete \(users.prefix(10).joined(separator: ", "))",
                cause: .init(.inUse, .plan, record.id))
        }
        try await plans.delete(record.id)
        return Reply(status: 204)
    }
}

extension Resource {
    fileprivate init(_ record: PlanRecord, _ attributes: [String: JSONTree]) {
        self.init(.plan, at: record.path, name: record.labels.name, attributes.mapValues(Value.json))
        describe(by: record.labels)
        self["representation_skew"] = .text(record.isComplete ? "NONE" : "CREATING")
    }
}
