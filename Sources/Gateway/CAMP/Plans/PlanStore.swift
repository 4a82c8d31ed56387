import EtcdClient
import LaunchModel
import REST

/// Keeps registered plans in the store, where all gateways see them.
///
/// ```
///   /camp/plans/ID                   PlanRecord
///   /camp/contents/ID/attributes     the plan's artifacts and services, as they are shown
///   /camp/contents/ID/N              the plan or package as it was sent, in pieces
///   /megam/assemblies/NAME/camp      Origin; the engine deletes it with the assembly
/// ```
///
/// Plans are stored outside /megam/, which engines and gateways keep in memory. The record is written first, and a
/// piece only while the record exists. So a gateway that dies halfway leaves a plan that can be seen and deleted, and
/// no stray keys.
struct PlanStore: Sendable {
    static let maximumBytes = 16 << 20
    /// Plans must not fill the store that the running assemblies need.
    private static let maximumPlans = 500
    private static let maximumTotalBytes = 256 << 20
    private static let pieceBytes = 512 << 10

    let client: EtcdClient

    static func missing(_ id: String) -> Problem {
        .notFound(
            "there is no plan \(id.prefix(100)); \(CAMP.plansPath) lists the plans", cause: .init(.notFound, .plan))
    }

    private func key(_ id: String) -> String { "/camp/plans/\(id)" }
    private func contentKey(_ id: String, _ part: String) -> String { "/camp/contents/\(id)/\(part)" }
    private func originKey(_ assembly: String) -> String { KeyKind.plan.key(assembly) }

    /// Returns all plans, oldest first.
    func all() async throws -> [PlanRecord] {
        let stored = try await client.get(.prefix(key(""))).kvs
        return stored.sorted { $0.createRevision < $1.createRevision }.compactMap { try? PlanRecord(json: $0.value) }
    }

    func record(_ id: String) async throws -> PlanRecord? {
        try await client.get(.key(key(id))).first.flatMap { try? PlanRecord(json: $0.value) }
    }

    func attributes(of record: PlanRecord) async throws -> [String: JSONTree] {
        guard let stored = try await client.get(.key(contentKey(record.id, "attributes"))).first,
            case .object(let attributes)? = try? JSONTree(json: stored.value)
        else { throw Self.missing(record.id) }
        return attributes
    }

    func package(of record: PlanRecord) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        for index in 0..<Self.maximumBytes / Self.pieceBytes where record.isComplete && bytes.count < record.bytes {
            bytes += try await client.get(.key(contentKey(record.id, "\(index)"))).first?.value ?? []
        }
        guard bytes.count == record.bytes else {
            throw Problem.conflict(
                "the plan is not stored whole; if it stays so, delete it and register it again",
                cause: .init(.unreadable, .plan))
        }
        return bytes
    }

    /// Returns the complete record.
    func add(_ record: PlanRecord, attributes: [String: JSONTree], package: [UInt8]) async throws -> PlanRecord {
        let (id, sizes) = (record.id, try await all().map { min(max(0, $0.bytes), Self.maximumBytes) })
        guard sizes.count < Self.maximumPlans, sizes.reduce(package.count, +) <= Self.maximumTotalBytes else {
            throw Problem.conflict(
                "a cluster keeps at most \(Self.maximumPlans) plans of 256 MiB together; delete some",
                cause: .init(.limitReached, .plan, limit: Self.maximumPlans))
        }
        _ = try await client.commit(
            Transaction().then(
                .put(key(id), record.json), .put(contentKey(id, "attributes"), JSONTree.object(attributes).json)))
        do {
            for (index, start) in stride(from: 0, to: package.count, by: Self.pieceBytes).enumerated() {
                let piece = Array(package[start...].prefix(Self.pieceBytes))
                _ = try await client.commit(
                    Transaction.if(.exists(key(id))).then(.put(contentKey(id, "\(index)"), piece)))
            }
            return try await change(id) { $0.isComplete = true }
        } catch {
            // A task of its own also runs if the client has left.
            _ = await Task { try await delete(id) }.result
            throw error
        }
    }

    func change(_ id: String, _ edit: (inout PlanRecord) throws -> Void) async throws -> PlanRecord {
        while true {
            guard let stored = try await client.get(.key(key(id))).first,
                var record = try? PlanRecord(json: stored.value)
            else { throw Self.missing(id) }
            try edit(&record)
            let write = Transaction.if(.modRevision(.key(key(id)), .equal, stored.modRevision))
                .then(.put(key(id), record.json(keepingUnknownFieldsOf: stored.value)))
            if try await client.commit(write).succeeded { return record }
        }
    }

    func delete(_ id: String) async throws {
        _ = try await client.commit(Transaction().then(.delete(.key(key(id))), .delete(.prefix(contentKey(id, "")))))
    }

    /// Stores an assembly's origin; nil if the launch or the plan is gone by now.
    func record(_ origin: Origin, of assembly: String, launch: Int64) async throws -> Origin? {
        let write = Transaction.if(.createRevision(.key(Keys.specification(assembly)), .equal, launch))
            .and(origin.plan.map { [.exists(key($0))] } ?? []).then(.put(originKey(assembly), origin.json))
        return try await client.commit(write).succeeded ? origin : nil
    }

    func origins(of assemblies: [String]) async throws -> [String: Origin] {
        var origins: [String: Origin] = [:]
        // A transaction has at most 128 operations.
        for start in stride(from: 0, to: assemblies.count, by: 100) {
            let names = assemblies[start...].prefix(100)
            let read = try await client.commit(Transaction().then(names.map { .get(.key(originKey($0))) }))
            for (index, name) in names.enumerated() {
                origins[name] = read.get(index)?.first.flatMap { try? Origin(json: $0.value) }
            }
        }
        return origins
    }
}
