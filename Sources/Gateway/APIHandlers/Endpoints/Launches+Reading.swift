import AssemblySources
import EtcdClient
import LaunchModel
import Operations
import REST

extension Launches {
    private struct NumberedEvent: Codable {
        var sequence: Int
        var time: Timestamp
        var state: AssemblyState
        var text: String
        var instance: InstanceID?
        var node: String?
    }

    private static let organisation = Parameter.text("organisation", "Only this organisation.", example: "default")
    private static let probe = Parameter.flag("probe", "Also try the declared ports from the gateway.")
    private static let after = Parameter.integer("after", "Only the events after this sequence number.", 0...(1 << 50))
    private static let target = Parameter.integer(
        "to", "The revision; by default the last one that ran.", 1...(1 << 50))

    var readingRoutes: [Route] {
        let (one, name, paged) = ("/v2/assemblies/{name}", Parameters.name, Parameters.pagedName)
        return [
            .json(
                .get, "/v2/assemblies", "Lists assemblies.", parameters: [Self.organisation] + Paging.parameters,
                handler: list),
            .json(.get, one, "Shows an assembly and its instances.", parameters: [name], handler: show),
            .json(
                .get, "\(one)/file", "Shows the current revision's file, to edit it.", parameters: [name], handler: file
            ),
            .json(
                .get, "\(one)/why", "Explains whatever is not as wanted.", parameters: [name, Self.probe], handler: why),
            .json(
                .get, "\(one)/history", "Lists the revisions, the oldest first.", parameters: paged, handler: history),
            .json(
                .get, "\(one)/events", "Lists the events, the oldest first.", parameters: paged + [Self.after],
                handler: events),
            .json(
                .get, "\(one)/timeline", "Lists all that happened, the newest first.", parameters: paged,
                handler: timeline),
            .json(
                .get, "\(one)/destroy-preview", "Says what a destroy would delete.",
                parameters: [name, Parameters.volumes], handler: preview),
            .json(
                .get, "\(one)/rollback-preview", "Says what a rollback would change.", parameters: [name, Self.target],
                handler: previewRollback),
        ]
    }

    /// Lists the assemblies that a caller may see, by name.
    public func assemblies(for caller: Caller) async throws -> [AssemblySummary] {
        try await snapshot().overview(of: caller.personScope).assemblies.map(\.summary)
            .filter { caller.keyCovers($0.copyOf ?? $0.name, in: $0.organisation) }
    }

    /// Lists the names of an organisation's assemblies.
    public func assemblyNames(of organisation: String) async throws -> [String] {
        try await snapshot().names(in: .organisations([organisation]))
    }

    /// Describes an assembly that a caller may see.
    public func detail(_ name: String, for caller: Caller) async throws -> AssemblyDetail {
        try await detail(of: grant(.viewer, on: name, to: caller).assemblySnapshot()).value
    }

    private func detail(of viewed: AssemblySnapshot) async throws -> Encoded<AssemblyDetail> {
        guard viewed.assembly.specification.outputs != nil else {
            return try viewed.entry.memo.value { try Encoded(viewed.detail()) }
        }
        // The outputs of a template are stored under /app/, which the view does not follow.
        var detail = try viewed.detail()
        detail.outputs = try await outputs.answer(to: "\(detail.name) \(viewed.snapshot.revision)") { [client] in
            try await explaining { try await LaunchStore(client: client).outputs(of: viewed.assembly) }
        }?.mapValues(viewed.redaction.hide)
        return try Encoded(detail)
    }

    private func list(_ call: Call) async throws -> Listing<AssemblySummary> {
        let wanted = call[Self.organisation]
        return try call.page(
            await assemblies(for: call.caller).filter { wanted == nil || $0.organisation == wanted }, by: \.name)
    }

    private func show(_ call: Call) async throws -> Encoded<AssemblyDetail> {
        let viewed = try await assemblySnapshot(call)
        call.setVersion(viewed.version)
        return try await detail(of: viewed)
    }

    private func file(_ call: Call) async throws -> EditableFile {
        let grant = try await grant(.viewer, on: call[Parameters.name], to: call.caller)
        let viewed = try grant.assemblySnapshot()
        call.setVersion(viewed.version)
        // The file may have the defaults of secret inputs, which a key gets only if it could update anyway.
        let mayUpdate = call.caller.limits?.verbs?.contains(.update) ?? true
        if mayUpdate, call.caller.may(.operator, in: grant.organisation),
            let file = try await explaining({ try await EarlierRevision(viewed.assembly, in: grant.store).file })
        {
            return EditableFile(file, of: viewed.assembly.specification, version: viewed.version)
        }
        return viewed.entry.revisionsMemo.value {
            EditableFile(viewed.assembly.specification, version: viewed.version)
        }
    }

    private func why(_ call: Call) async throws -> Explanation {
        let name = call[Parameters.name]
        if call[Self.probe] {
            let isStoreLocal = await client.endpoints.contains(where: \.isLoopback)
            return try await read(name, as: call.caller) { try await $0.why(name, probesLoopback: isStoreLocal) }
        }
        let viewed = try await assemblySnapshot(call)
        return try viewed.entry.memo.value { try viewed.explanation() }
    }

    private func history(_ call: Call) async throws -> Listing<History.Entry> {
        try call.page(await assemblySnapshot(call).history(), by: \.revision)
    }

    private func events(_ call: Call) async throws -> Listing<NumberedEvent> {
        let after = call[Self.after] ?? 0
        let events = try await assemblySnapshot(call).events().filter { $0.sequence > after }.map {
            NumberedEvent(
                sequence: $0, time: $1.time, state: $1.state, text: $1.text, instance: $1.instance, node: $1.node)
        }
        return try call.page(events, by: \.sequence)
    }

    private func timeline(_ call: Call) async throws -> Encoded<Listing<TimelineEntry>> {
        let viewed = try await assemblySnapshot(call)
        return try viewed.entry.memo.value(call.pageKey) {
            try Encoded(call.page(viewed.timeline(), descending: true, by: \.id))
        }
    }

    private func previewRollback(_ call: Call) async throws -> RollbackPlan {
        let viewed = try await assemblySnapshot(call)
        call.setVersion(viewed.version)
        let history = viewed.snapshot.inventory.history(of: viewed.assembly)
        let preview = try await explaining { try history.previewRollback(to: call[Self.target]) }
        return try viewed.redaction.hide(in: preview)
    }

    private func preview(_ call: Call) async throws -> DestroyPlan {
        let grant = try await grant(.viewer, on: call[Parameters.name], to: call.caller)
        return DestroyPlan(of: grant.name, withVolumes: call[Parameters.volumes], in: grant.snapshot)
    }
}
