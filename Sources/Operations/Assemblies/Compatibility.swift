import EtcdClient
import LaunchModel

/// Agents and engines of the first release drop the fields that they do not know, so they must not be given any.
extension Inventory {
    package static let engineRanges: [KeyRange] = [.prefix(Keys.engineElection + "/"), .key(Keys.engineStatus)]

    /// Names the leading engine, if it is of the first release.
    var oldEngine: Cause? { leader(lacking: Feature.revisions.rawValue).map { Cause.oldEngine(name: $0) } }

    /// Returns the name of the leading engine, if it does not list a feature.
    fileprivate func leader(lacking feature: String) -> String? {
        // The status outlasts its writer, so it counts only if the present leader wrote it.
        guard let leader = engineLeader, let status = engineStatus, status.modRevision > leader.createRevision,
            leader.value.elementsEqual(status.value.leader.utf8),
            status.value.features?.contains(feature) != true
        else { return nil }
        return status.value.leader
    }

    /// A warning for a person who has changed something, if no engine leads or an old one.
    public var engineWarning: String? {
        if engineLeader == nil { return "no megamd leads; this is stored, and done as soon as one does" }
        return oldEngine?.sentence
    }
}

extension AssemblySpecification {
    /// The first field that the first release does not know.
    var firstNewerField: String? {
        let fields = components.compactMap { component in
            component.newerField.map { "components.\(component.name).\($0)" }
        }
        return fields.first ?? (policies?.isEmpty == false ? "policies" : nil)
    }
}

extension LaunchStore {
    /// Returns at least the records in these ranges.
    private func records(in ranges: [KeyRange]) async throws -> Inventory {
        if let followedRecords { try await followedRecords() } else { try await inventory(ranges) }
    }

    /// Returns why the cluster is too old for something, or nil if it is not.
    func upgradeComplaint(about subject: String) async throws -> String? {
        let cluster = try await records(in: [.prefix(Keys.nodes)] + Inventory.engineRanges)
        var old = cluster.nodes.filter { !$0.value.value.has(.revisions) }.keys.sorted()
        if !old.isEmpty {
            let presences = try await records(in: [.prefix(Keys.agents)]).presences
            old.removeAll { presences[$0] == nil }
        }
        guard old.isEmpty else {
            return
                "\(subject) needs a newer gulpd on \(old.joined(separator: ", ")); upgrade gulpd there, and megamd after it"
        }
        return cluster.oldEngine.map { "\(subject) needs a newer megamd: \($0.sentence)" }
    }

    /// Returns why a live agent or the leading engine would drop one of the specification's fields, if one would.
    func capabilityComplaint(about specification: AssemblySpecification) async throws -> String? {
        var seen: Set<Capability> = []
        var needs = specification.components.flatMap { component in
            component.neededCapabilities.filter { seen.insert($0.capability).inserted }.map {
                (field: "components.\(component.name).\($0.field)", capability: $0.capability)
            }
        }
        if let field = specification.fieldWithZeroCount { needs.append((field, .schedulesInEngine)) }
        if specification.settings != nil { needs.append(("megam env", .deployments)) }
        if specification.settings?.rehearses != nil || specification.settings?.drill != nil {
            needs.append(("the setting of rehearsals or drills", .trialCopiesInEngine))
        }
        return try await capabilityComplaint(about: needs)
    }

    /// Returns the first of these needs that a live agent or the leading engine does not meet, as a sentence.
    func capabilityComplaint(about needs: [(field: String, capability: Capability)]) async throws -> String? {
        guard !needs.isEmpty else { return nil }
        let cluster = try await records(in: [.prefix(Keys.nodes)] + Inventory.engineRanges)
        for (field, capability) in needs {
            switch capability.program {
            case .engine:
                guard let leader = cluster.leader(lacking: capability.name) else { continue }
                return "\(field) needs a newer megamd than \(leader), which leads; \(NextStep(.upgradeEngine).text)"
            case .agent:
                var old = cluster.nodes.filter { $0.value.value.features?.contains(capability.name) != true }.map(\.key)
                if old.isEmpty { continue }
                let presences = try await records(in: [.prefix(Keys.agents)]).presences
                old.removeAll { presences[$0] == nil }
                if old.isEmpty { continue }
                return "\(field) needs a newer gulpd on \(old.sorted().joined(separator: ", ")); upgrade gulpd there"
            }
        }
        return nil
    }

    func requireCapabilities(for specification: AssemblySpecification) async throws {
        if let complaint = try await capabilityComplaint(about: specification) {
            throw OperationError(.refused, complaint, cause: .init(.upgradeNeeded))
        }
        if let complaint = try await bucketComplaint(about: specification) { throw OperationError(.refused, complaint) }
    }

    /// Refuses a setting that the leading engine would not pass on, or that a door would not heed.
    package func requireRouteRules(for subject: String) async throws {
        if let complaint = try await capabilityComplaint(about: [
            (subject, .routeRulesInEngine), (subject, .routeRules),
        ]) {
            throw OperationError(.refused, complaint, cause: .init(.upgradeNeeded))
        }
    }

    package func requireAgents(with capability: Capability, for subject: String) async throws {
        guard let complaint = try await capabilityComplaint(about: [(subject, capability)]) else { return }
        throw OperationError(.refused, complaint, cause: .init(.upgradeNeeded))
    }

    package func requireEngine(with capability: Capability, for subject: String) async throws {
        guard let leader = try await inventory(Inventory.engineRanges).leader(lacking: capability.name) else { return }
        throw OperationError(
            .refused, "\(subject) needs a newer megamd than \(leader), which leads; \(NextStep(.upgradeEngine).text)",
            cause: .init(.upgradeNeeded))
    }

    func requireUpgrade(for subject: String) async throws {
        if let complaint = try await upgradeComplaint(about: subject) {
            throw OperationError(.refused, complaint, cause: .init(.upgradeNeeded))
        }
    }

    /// Returns a warning if no engine leads, or an old one. It never fails, because it follows a change that is made.
    public func engineWarning() async -> String? {
        try? await inventory(Inventory.engineRanges).engineWarning
    }
}
