import AssemblySources
import LaunchModel
import Operations
import REST

/// A caller's checked right to one launch of an assembly.
struct Grant: Sendable {
    let name: String
    let organisation: String
    let snapshot: ClusterSnapshot
    /// It names the caller, and refuses any other launch of the name.
    let store: LaunchStore

    /// true for a name that is not launched, whose stored secrets may be another organisation's.
    var isForFreeName = false
    /// The settings that a plan for such a name applies.
    var waitingSettings = SettingOrder()

    /// - Parameter secrets: the secrets of a file that is not stored yet.
    func redaction(in snapshot: ClusterSnapshot, and secrets: Set<String>) -> Redaction {
        isForFreeName ? snapshot.redaction(ofFile: secrets, named: name) : snapshot.redaction(of: name, and: secrets)
    }

    func assemblySnapshot() throws -> AssemblySnapshot {
        guard let viewed = AssemblySnapshot(name, in: snapshot) else {
            throw LaunchStore.notFound(name, among: [name]).problem
        }
        return viewed
    }
}

extension Caller {
    /// The organisations that the call may see.
    var scope: Scope {
        guard limits?.assemblies != nil else { return personScope }
        guard let own = keyOrganisation, may(.viewer, in: own) else { return .organisations([]) }
        return .organisations([own])
    }

    /// The organisations that the person sees. Filter a list from it by `keyCovers`.
    var personScope: Scope { isAdmin ? .everything : .organisations(Set(roles.keys)) }

    /// Returns the names of the assemblies that the caller sees, in order.
    func visibleNames(in snapshot: ClusterSnapshot) -> [String] {
        snapshot.names(in: personScope).filter {
            keyCovers(snapshot.original(of: $0), in: snapshot.organisation(of: $0))
        }
    }

    /// Keeps the platform's own names to admins, in whichever organisation their secrets are.
    func requireUnreserved(_ name: String) throws {
        guard name == Names.ofStoreBackups, !isAdmin else { return }
        throw Problem.forbidden("the name \(name) is the platform's own; use another one", cause: .init(.adminOnly))
    }
}

extension Launches {
    func snapshot() async throws -> ClusterSnapshot { try await explaining { try await view.current() } }

    func store(as caller: Caller) -> LaunchStore {
        var store = LaunchStore(client: client, caller: caller.email, isVerified: true)
        store.followedRecords = { [view] in try await view.current().records }
        return store
    }

    /// Checks a caller's role on an assembly.
    ///
    /// - Parameters:
    ///   - ifMatch: the header, whose tags begin with `LAUNCH.REVISION`.
    ///   - evenIfDestroyed: accepts the last owner of the name, for data that outlasts an assembly.
    func grant(
        _ role: Role, on name: String, to caller: Caller, ifMatch: String? = nil, evenIfDestroyed: Bool = false
    ) async throws -> Grant {
        var caller = caller
        if TrialID(ofAssembly: name) == nil { caller = try caller.about(name) }
        if role > .viewer { try caller.requireUnreserved(name) }
        let snapshot = try await snapshot()
        caller = try caller.about(snapshot.original(of: name))
        var owner = snapshot.organisation(of: name)
        if evenIfDestroyed, Names.complaint(about: name) == nil { owner = snapshot.owner(of: name) ?? "" }
        guard let owner, caller.personMay(.viewer, in: owner) else {
            throw LaunchStore.notFound(name, among: caller.visibleNames(in: snapshot)).problem
        }
        try caller.require(role, in: owner)
        var revision: Int?
        if let ifMatch, ifMatch != "*" {
            let versions = ifMatch.split { "\", ".contains($0) }.map {
                $0.split(separator: ".").prefix(2).joined(separator: ".")
            }
            guard let viewed = AssemblySnapshot(name, in: snapshot), versions.contains(viewed.version) else {
                throw Problem(412, "\(name) has changed since you read it; read it again, and then decide")
            }
            revision = viewed.assembly.specification.revisionNumber
        }
        var store = store(as: caller)
        store.expectation = Expectation(name, launch: snapshot.entries[name]?.launch, revision: revision)
        return Grant(name: name, organisation: owner, snapshot: snapshot, store: store)
    }

    /// Checks the caller's right to change an assembly, honours If-Match, and names the assembly in the audit.
    func grantChange(of name: String, _ call: Call, evenIfDestroyed: Bool = false) async throws -> Grant {
        let known = await view.latest?.owner(of: name).flatMap { call.caller.may(.viewer, in: $0) ? $0 : nil }
        call.audit(subject: name, organisation: known)
        let grant = try await grant(
            .operator, on: name, to: call.caller, ifMatch: call.head.headers["if-match"],
            evenIfDestroyed: evenIfDestroyed)
        call.audit(organisation: grant.organisation)
        return grant
    }

    /// Returns the assembly that the path names, for a viewer.
    func assemblySnapshot(_ call: Call) async throws -> AssemblySnapshot {
        try await grant(.viewer, on: call[Parameters.name], to: call.caller).assemblySnapshot()
    }

    /// Calls the store, and redacts the result or the error.
    ///
    /// - Parameter secrets: the secrets of a file that is not stored yet.
    func perform<Answer: Codable>(
        _ grant: Grant, secrets: Set<String> = [], _ body: (LaunchStore) async throws -> Answer
    ) async throws -> Answer {
        let earlier = grant.redaction(in: grant.snapshot, and: secrets)
        let answer = try await explaining(hiding: earlier) { try await body(grant.store) }
        // Somebody may have stored a new secret meanwhile. A change that is made must not fail for lack of a snapshot.
        let later = try? await view.current()
        return try (later.map { grant.redaction(in: $0, and: secrets) } ?? earlier).hide(in: answer)
    }

    /// Changes the assembly that the path names.
    func change<Answer: Codable>(_ call: Call, _ body: (LaunchStore, _ name: String) async throws -> Answer)
        async throws -> Answer
    {
        let grant = try await grantChange(of: call[Parameters.name], call)
        return try await perform(grant) { try await body($0, grant.name) }
    }

    /// Changes an assembly if the caller is one of its operators, and redacts the result.
    public func change<Answer: Codable>(_ name: String, as caller: Caller, _ body: (LaunchStore) async throws -> Answer)
        async throws -> Answer
    {
        try await perform(grant(.operator, on: name, to: caller), body)
    }

    /// Reads from the store if the caller may see the assembly, and redacts the result.
    public func read<Answer: Codable>(_ name: String, as caller: Caller, _ body: (LaunchStore) async throws -> Answer)
        async throws -> Answer
    {
        try await perform(grant(.viewer, on: name, to: caller), body)
    }
}
