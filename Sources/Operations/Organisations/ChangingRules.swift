import AssemblyFile
import EtcdClient
import LaunchModel

/// New limits of a quota, as a person types them. `none` removes a limit, and a missing field keeps it.
public struct QuotaChange: Codable, Sendable {
    /// Such as `4`, `0.5` or `500m`.
    public var cores: String?
    /// Such as `8GiB`.
    public var memory: String?
    public var instances: String?
    /// The machines that only this organisation's assemblies use.
    public var machines: String?
    public var routes: String?

    public init(cores: String? = nil, memory: String? = nil, instances: String? = nil, machines: String? = nil) {
        self.cores = cores
        self.memory = memory
        self.instances = instances
        self.machines = machines
    }

    /// Returns the changed quota, or throws an error that names the wrong field.
    public func applied(to old: Quota) throws(OperationError) -> Quota {
        guard cores != nil || memory != nil || instances != nil || machines != nil || routes != nil else {
            throw OperationError(
                .invalid, "give a limit for cores, memory, instances, machines or routes; none removes one")
        }
        var quota = try Quota(
            millicores: Self.limit(cores, "cores", else: old.millicores) { try Quantity.cores($0) },
            memoryBytes: Self.limit(memory, "memory", else: old.memoryBytes) { try Quantity.bytes($0) },
            instances: Self.limit(instances, "instances", else: old.instances) { Int64(try Quantity.wholeNumber($0)) },
            machines: Self.limit(machines, "machines", else: old.machines) { Int64(try Quantity.wholeNumber($0)) })
        quota.routes = try Self.limit(routes, "routes", else: old.routes) { Int64(try Quantity.wholeNumber($0)) }
        return quota
    }

    private static func limit(_ text: String?, _ field: String, else old: Int64?, read: (String) throws -> Int64)
        throws(OperationError) -> Int64?
    {
        guard let text else { return old }
        if text == "none" { return nil }
        let limit: Int64
        do { limit = try read(text) } catch {
            throw OperationError(.invalid, "\(field): \(error), or none", cause: .init(.invalid, .field, field))
        }
        guard limit >= 0 else {
            throw OperationError(
                .invalid, "\(field): must be 0 or more, or none", cause: .init(.invalid, .field, field))
        }
        return limit
    }
}

/// An admin's changes of an organisation's rules. Each returns the organisation as it is afterwards.
extension LaunchStore {
    /// Every assignment carries the permissions, so their number is bounded.
    private static let mostPermissions = 64

    public func grant(_ permissions: [String], to organisation: String) async throws -> OrganisationStatus {
        let granted = try Self.read(permissions, known: [])
        return try await changeRules(of: organisation) { rules in
            rules.permissions = Permissions(rules.permissions.all + granted)
            guard rules.permissions.all.count <= Self.mostPermissions else {
                throw OperationError(
                    .refused, "an organisation has at most \(Self.mostPermissions) permissions; revoke some first",
                    cause: .init(.limitReached, .organisation, organisation, limit: Self.mostPermissions))
            }
        }
    }

    /// Stops no run. The runs that need one of the permissions do not start again.
    public func revoke(_ permissions: [String], from organisation: String) async throws -> OrganisationStatus {
        try await changeRules(of: organisation) { rules in
            let revoked = try Self.read(permissions, known: rules.permissions)
            rules.permissions = Permissions(rules.permissions.all.filter { !revoked.contains($0) })
            if let covered = revoked.first(where: rules.permissions.allows) {
                throw OperationError(
                    .refused, "\(organisation) has the permission root, which includes \(covered); revoke both",
                    cause: .init(.conflict, .organisation, organisation))
            }
        }
    }

    /// Stops no run, even if the organisation uses more than its new quota.
    public func setQuota(of organisation: String, to change: QuotaChange) async throws -> OrganisationStatus {
        try await changeRules(of: organisation) { $0.quota = try change.applied(to: $0.quota) }
    }

    /// - Parameter known: more valid names, which a newer release may have granted.
    private static func read(_ names: [String], known: Permissions) throws(OperationError) -> [Permission] {
        let choice = "choose among \(Permission.fixed.map(\.rawValue).joined(separator: ", ")) and user:NAME"
        guard (1...mostPermissions).contains(names.count) else {
            throw OperationError(.invalid, "give 1 to \(mostPermissions) permissions; \(choice)")
        }
        var permissions: [Permission] = []
        for name in names {
            guard let permission = Permission(name: name) ?? known.all.first(where: { $0.rawValue == name }) else {
                throw OperationError(
                    .invalid, "\"\(name.prefix(100))\" is no permission; \(choice)",
                    cause: .init(.invalid, .field, "permissions"))
            }
            permissions.append(permission)
        }
        return permissions
    }

    /// An unreadable record is replaced.
    private func changeRules(of organisation: String, _ change: (inout OrganisationRules) throws -> Void) async throws
        -> OrganisationStatus
    {
        try Self.requireOrganisationName(organisation)
        let key = Keys.rules(of: organisation)
        while true {
            let stored = try await client.get(.key(key)).first
            var rules = stored.flatMap { try? OrganisationRules(json: $0.value) } ?? OrganisationRules()
            try change(&rules)
            let json = rules.json(keepingUnknownFieldsOf: stored?.value)
            if json == stored?.value ?? OrganisationRules().json { break }
            let write = Transaction.if(.modRevision(.key(key), .equal, stored?.modRevision ?? 0))
                .then(json == OrganisationRules().json ? .delete(.key(key)) : .put(key, json))
            if try await client.change(write, mayRepeat: true).succeeded { break }
        }
        return try await self.organisation(organisation)
    }
}
