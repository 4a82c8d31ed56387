import APIRequests
import AssemblySources
import Foundation
import LaunchModel
import MessageQueues
import Operations
import REST

/// The routes for volumes and queues, which outlast their assemblies.
extension Launches {
    private static let queue = Parameter.path("queue", "The queue.", example: "jobs")
    private static let onlyQueue = Parameter.text("queue", "Only this queue of the assembly.")
    private static let group = Parameter.text("group", "Only this group of workers.")

    var dataRoutes: [Route] {
        let (listing, access): ([any AnyParameter], Route.Access) = (
            [Parameters.assembly] + Paging.parameters, .role(.operator)
        )
        return [
            .json(.get, "/v2/volumes", "Lists volumes and kept directories.", parameters: listing, handler: volumes),
            .json(
                .post, "/v2/volumes/delete", "Deletes volumes and kept directories.", access: access,
                body: DeletionOrder.self, handler: deleteVolumes),
            .json(
                .get, "/v2/queues", "Lists the components' queues.",
                parameters: listing + [Self.onlyQueue, Self.group], handler: queues),
            .json(
                .delete, "/v2/queues/{name}/{queue}", "Deletes a queue or one of its groups.", access: access,
                parameters: [Parameters.name, Self.queue, Self.group], handler: deleteQueue),
            release("retry", "Offers given-up messages again.", retry: true),
            release("discard", "Deletes given-up messages.", retry: false),
        ]
    }

    /// Throws a 409 if a destroyed assembly of the organisation has left a volume or a queue.
    public func requireNoLeftData(of organisation: String) async throws {
        let snapshot = try await snapshot()
        let volumes = snapshot.data.filter { $0.kind == .volume && $0.state != .deleting }.map(\.instance.assembly)
        let queues = try await explaining { try await LaunchStore(client: client).queues() }.map(\.assembly)
        for name in volumes + queues where snapshot.entries[name] == nil && snapshot.owner(of: name) == organisation {
            throw Problem.conflict(
                "\(organisation) still has volumes or queues of \(name); delete them first",
                cause: .init(.inUse, volumes.contains(name) ? .volume : .queue, organisation: organisation))
        }
    }

    private func volumes(_ call: Call) async throws -> Listing<NodeData> {
        let (snapshot, scope, only) = (try await snapshot(), call.caller.scope, call[Parameters.assembly])
        let rows = snapshot.data.filter {
            (only == nil || $0.instance.assembly == only) && scope.includes(snapshot.owner(of: $0))
        }
        return try call.page(rows) { "\($0.kind == .volume ? 0 : 1) \($0.node) \($0.directory)" }
    }

    private func deleteVolumes(_ call: Call, _ order: DeletionOrder) async throws -> Listing<NodeData> {
        guard (1...1_000).contains(order.directories.count) else {
            throw Problem.invalid("directories", "must have 1 to 1,000 names")
        }
        let (snapshot, caller, names) = (try await snapshot(), call.caller, Set(order.directories))
        let rows = snapshot.data.filter {
            names.contains($0.directory) && caller.scope.includes(snapshot.owner(of: $0))
        }
        let owners = Set(rows.compactMap { snapshot.owner(of: $0) })
        call.audit(
            subject: rows.map(\.directory).joined(separator: " "), organisation: owners.count == 1 ? owners.first : nil)
        for owner in owners { try caller.require(.operator, in: owner) }
        let deleted = try await explaining {
            try await store(as: caller).deleteData(order.directories, on: order.node) {
                caller.may(.operator, in: snapshot.owner(of: $0) ?? "")
            }
        }
        return Listing(items: deleted)
    }

    private func queues(_ call: Call) async throws -> Listing<ListedQueue> {
        let (name, queue, group) = (call[Parameters.assembly], call[Self.onlyQueue], call[Self.group])
        if name == nil, queue != nil { throw Problem.invalid("assembly", "is needed with `queue`") }
        if queue == nil, group != nil { throw Problem.invalid("queue", "is needed with `group`") }
        let snapshot = try await snapshot()
        let found: [ListedQueue]
        if let name {
            let grant = try await grant(.viewer, on: name, to: call.caller, evenIfDestroyed: true)
            // Redact the result but not the error, which quotes only the caller's own words. A redaction mark there would
            // confirm that the caller has guessed a secret.
            let listed = try await explaining { try await grant.store.queues(of: name, named: queue, group: group) }
            found = try await perform(grant) { _ in listed }
        } else {
            found = try await explaining { try await store(as: call.caller).queues() }
                .filter { call.caller.scope.includes(snapshot.owner(of: $0.assembly)) }
                .map { try snapshot.redaction(of: $0.assembly).hide(in: $0) }
        }
        let shown = found.map { $0.hidingSecretsInBytes(snapshot.redaction(of: $0.assembly)) }
        return try call.page(shown) { "\($0.assembly) \($0.queue.name)" }
    }

    private func deleteQueue(_ call: Call) async throws -> [String: String] {
        let (name, queue, group) = (call[Parameters.name], call[Self.queue], call[Self.group])
        return try await perform(grantChange(of: name, call, evenIfDestroyed: true)) {
            try await $0.deleteQueue(of: name, named: queue, group: group)
            return ["deleted": group ?? queue]
        }
    }

    private func release(_ verb: String, _ summary: String, retry: Bool) -> Route {
        .json(
            .post, "/v2/queues/{name}/{queue}/\(verb)", summary, access: .role(.operator),
            parameters: [Parameters.name, Self.queue], body: MessageChoice.self
        ) { call, choice -> [String: Int] in
            guard (choice.position == nil) == (choice.all == true) else {
                throw Problem.invalid("position", "give either a position or `all: true`")
            }
            let name = call[Parameters.name]
            let count = try await self.perform(self.grantChange(of: name, call, evenIfDestroyed: true)) {
                try await $0.releaseGivenUp(
                    of: name, queue: call[Self.queue], group: choice.group, position: choice.position, retry: retry)
            }
            return [retry ? "retried" : "discarded": count]
        }
    }
}

extension ListedQueue {
    /// A redaction does not see through the base64 of a message that is not UTF-8.
    fileprivate func hidingSecretsInBytes(_ redaction: Redaction) -> Self {
        var shown = self
        for (group, messages) in givenUp where !redaction.isEmpty {
            for (index, message) in messages.enumerated() {
                guard let bytes = message.bodyBase64.flatMap({ Data(base64Encoded: $0) }) else { continue }
                let text = String(decoding: bytes, as: UTF8.self)
                let hidden = redaction.hide(text)
                if hidden != text { shown.givenUp[group]?[index].bodyBase64 = Data(hidden.utf8).base64EncodedString() }
            }
        }
        return shown
    }
}
