import EtcdClient
import LaunchModel

/// Agents and engines of the first release drop the fields that they do not know, so they must not be given any.
extension Inventory {
    static let engineRanges: [KeyRange] = [.prefix(Keys.engineElection + "/"), .key(Keys.engineStatus)]

    /// Names the leading engine, if it is of the first release.
    var oldEngine: Cause? {
        // The status outlasts its writer, so it counts only if the present leader wrote it.
        guard let leader = engineLeader, let status = engineStatus, status.modRevision > leader.createRevision,
            leader.value.elementsEqual(status.value.leader.utf8),
            status.value.features?.contains(Feature.revisions.rawValue) != true
        else { return nil }
        return Cause(.oldEngine, name: status.value.leader)
    }

    var oldEngineComplaint: String? { oldEngine?.fact }
    static let oldEngineAdvice = NextStep(.upgradeEngine).text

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
    /// Returns why the cluster is too old for something, or nil if it is not.
    func upgradeComplaint(about subject: String) async throws -> String? {
        let cluster = try await inventory([.prefix(Keys.nodes)] + Inventory.engineRanges)
        var old = cluster.nodes.filter { !$0.value.value.has(.revisions) }.keys.sorted()
        if !old.isEmpty {
            let presences = try await inventory([.prefix(Keys.agents)]).presences
            old.removeAll { presences[$0] == nil }
        }
        guard old.isEmpty else {
            return
                "\(subject) needs a newer gulpd on \(old.joined(separator: ", ")); upgrade gulpd there, and megamd after it"
        }
        return cluster.oldEngine.map { "\(subject) needs a newer megamd: \($0.sentence)" }
    }

    func requireUpgrade(for subject: String) async throws {
        if let complaint = try await upgradeComplaint(about: subject) { throw OperationError(.refused, complaint) }
    }

    /// Returns a warning if no engine leads, or an old one. It never fails, because it follows a change that is made.
    public func engineWarning() async -> String? {
        try? await inventory(Inventory.engineRanges).engineWarning
    }
}
