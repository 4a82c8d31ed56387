import EtcdClient
import LaunchModel
import TOSCALifecycle

/// Keeps and reads an assembly's host records for the runners of TOSCA scripts. A runner has its component's rights,
/// so a store with TLS or logins does not let it in.
///
/// `PUT /ID` writes or renews a record, `DELETE /ID` removes it, and `GET ?after=REVISION&wait=DURATION` reads all.
/// `PUT /progress/ID` writes a host's progress in a workflow.
struct LifecycleRoutes {
    let client: EtcdClient
    let assembly: String

    private static let largestRecordBytes = 1 << 20

    private var prefixes: [String] { [LifecycleLayout.records(assembly), Keys.bindings(assembly)] }

    func answer(_ request: WebRequest, _ path: [String]) async throws -> WebReply {
        let key = LifecycleLayout.records(assembly) + (path.first ?? "")
        switch (request.method, path.count) {
        case ("GET", 0):
            try request.allow(["after", "wait"])
            let after = try request.number("after", or: 0)
            if (1..<Int64.max).contains(after) {
                try await client.waitForChange(in: prefixes.map { .prefix($0) }, after: after, atMost: request.wait())
            }
            return try WebReply(json: await read())
        case ("PUT", 1):
            guard request.body.count <= Self.largestRecordBytes, (try? HostRecord(json: request.body))?.id == path[0]
            else { throw WebReply(400, error: "the body must be the record of this host, of at most 1 MiB") }
            try await keep(request.body, at: key)
            return .noContent
        case ("PUT", 2) where path[0] == "progress":
            guard request.body.count <= Self.largestRecordBytes,
                (try? WorkflowProgress(json: request.body))?.host == path[1]
            else { throw WebReply(400, error: "the body must be the progress of this host, of at most 1 MiB") }
            _ = try await client.commit(
                Transaction.if(.exists(LifecycleLayout.order(assembly)))
                    .then(.put(LifecycleLayout.progress(assembly) + path[1], request.body)))
            return .noContent
        case ("DELETE", 1):
            _ = try await client.delete(.key(key))
            return .noContent
        default: throw WebReply(404, error: "only the runner of TOSCA scripts uses this route")
        }
    }

    /// The lease is the one that the record has. A caller cannot name one, because it could name a node's.
    private func keep(_ record: [UInt8], at key: String) async throws {
        if let stored = try await client.get(.key(key)).first, let lease = stored.lease,
            try await client.renewLease(lease) != nil
        {
            if stored.value != record { _ = try await client.put(key, record, lease: lease) }
            return
        }
        _ = try await client.put(key, record, lease: client.grantLease(timeToLive: RelayedRecords.leaseTime).id)
    }

    private func read() async throws -> RelayedRecords {
        var records = RelayedRecords(revision: .max, values: [])
        for prefix in prefixes {
            let answer = try await client.get(.prefix(prefix))
            records.revision = min(records.revision, answer.header.revision)
            records.values += answer.kvs.map(\.valueText)
        }
        return records
    }
}
