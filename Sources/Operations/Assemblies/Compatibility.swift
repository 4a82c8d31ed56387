import EtcdClient
import LaunchModel

// An agent or engine of the previous release drops the fields that it does not know. So during an upgrade, a request that
// needs a newer ``Capability`` is refused.

extension Inventory {
    package static let engineRanges: [KeyRange] = [.prefix(Keys.engineElection + "/"), .key(Keys.engineStatus)]

    /// Returns the name of the leading engine, if it lacks the capability.
    fileprivate func leader(lacking capability: Capability) -> String? {
        // The engine's status stays in the store after its writer has gone, so it counts only if the present leader wrote
        // it.
        guard let leader = engineLeader, let status = engineStatus, status.modRevision > leader.createRevision,
            leader.value.elementsEqual(status.value.leader.utf8),
            status.value.features?.contains(capability.name) != true
        else { return nil }
        return status.value.leader
    }

    /// A warning for a person who has changed something, if no engine leads.
    public var engineWarning: String? {
        engineLeader == nil ? "no megamd leads; this is stored, and done as soon as one does" : nil
    }
}

extension LaunchStore {
    /// Returns at least the records in these ranges.
    private func records(in ranges: [KeyRange]) async throws -> Inventory {
        if let followedRecords { try await followedRecords() } else { try await inventory(ranges) }
    }

    /// Says which program to upgrade, if the leading engine or a live agent lacks one of the capabilities; otherwise nil.
    func upgradeComplaint(about subject: String, needing capabilities: [Capability]) async throws -> String? {
        let nodes: [KeyRange] = capabilities.contains { $0.program == .agent } ? [.prefix(Keys.nodes)] : []
        let cluster = try await records(in: nodes + Inventory.engineRanges)
        for capability in capabilities {
            switch capability.program {
            case .engine:
                guard let leader = cluster.leader(lacking: capability) else { continue }
                return "\(subject) needs a newer megamd than \(leader), which leads; \(NextStep(.upgradeEngine).text)"
            case .agent:
                var old = cluster.nodes.filter { !$0.value.value.has(capability) }.map(\.key)
                if old.isEmpty { continue }
                let presences = try await records(in: [.prefix(Keys.agents)]).presences
                old.removeAll { presences[$0] == nil }
                if old.isEmpty { continue }
                return "\(subject) needs a newer gulpd on \(old.sorted().joined(separator: ", ")); upgrade gulpd there"
            }
        }
        return nil
    }

    package func requireEngine(with capability: Capability, for subject: String) async throws {
        guard let complaint = try await upgradeComplaint(about: subject, needing: [capability]) else { return }
        throw OperationError(.refused, complaint, cause: .init(.upgradeNeeded))
    }

    /// Returns a warning if no engine leads. It never fails, because it follows a change that is made.
    public func engineWarning() async -> String? {
        try? await inventory(Inventory.engineRanges).engineWarning
    }
}
