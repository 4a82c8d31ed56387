import EtcdClient
import LaunchModel

/// The result of a launch.
public struct Launched: Codable, Sendable {
    public var name: String
    /// The store's revision that stored it, which tells this launch of the name from others.
    public var launch: Int64
    public var instances: [InstanceID]
    public var request: TrackedRequest
    public var warnings: [String]
    /// The URLs of its routes; nil without any.
    public var addresses: [String]?
}

/// The findings of the check of a launch.
struct CheckedLaunch {
    /// Holds while the stored secrets of the assembly's name are as they were checked.
    var secretsStay: Transaction.Compare
    var addresses: [String]?
    var warnings: [String]
}

extension LaunchStore {
    func checkLaunch(_ release: inout ReleaseCandidate, in organisation: String?) async throws -> CheckedLaunch {
        var specification = release.specification
        try await requireSealedSecrets(in: specification, from: release.source, replacing: nil)
        specification = try await namingRoutes(of: specification, after: nil)
        specification.settleOwnAddresses(after: nil)
        _ = try await keepVolumes(of: &specification, after: nil)
        let backupNotes = try await addBackups(to: &specification, after: nil)
        let obstacles = try await obstacles(
            to: specification, organisation: organisation, replacing: nil, isPreview: release.preview != nil)
        if let first = obstacles.first { throw first }
        try await requireRules(for: specification, organisation: organisation, replacing: nil)
        let secretsStay = try await requireOwnSecrets(of: specification.name, organisation: organisation)
        try await claim(for: specification, organisation: organisation, replacing: nil).requireFree()
        var warnings = try await imageUserWarnings(about: specification, organisation: organisation, replacing: nil)
        warnings += try await ingressPortWarnings(about: specification)
        warnings += try await providerWarnings(about: specification, organisation: organisation)
        release.specification = specification
        return CheckedLaunch(
            secretsStay: secretsStay, addresses: try await addresses(of: specification),
            warnings: warnings + backupNotes)
    }

    func commitLaunch(_ built: BuiltRelease, _ checked: CheckedLaunch, with attachedWrites: AttachedWritesSource?)
        async throws
        -> Launched
    {
        let (release, organisation) = (built.checked.release, built.checked.organisation)
        let (name, source) = (release.specification.name, release.source)
        var specification = release.specification
        let pinWarnings = try await pinImages(of: &specification, replacing: nil, organisation: organisation).warnings

        var request = newRequest(.launch, name)
        (request.revision, request.generation, request.organisation) = (1, 1, organisation)
        specification.revision = RevisionNote(number: 1, cause: .launch, time: request.time, by: caller)
        specification.revision?.verified = verified
        specification.revision?.commit = source.commit
        let json = specification.json
        // An empty range meets any compare; a key that exists was created after revision 0.
        let isFree = Transaction.if(.createRevision(.prefix(Keys.assembly(name)), .equal, 0), checked.secretsStay)
        // For a preview, the attached writes store the ownership, with the copy's mark.
        let owner: String? = release.preview == nil ? organisation : nil
        let launch = source.takingWaitingSettings(isFree, of: name)
            .then(.put(Keys.specification(name), json), .put(Keys.wanted(name), Wanted(.running).json))
            .then(owner.map { [.put(Keys.organisation(name), Ownership(organisation: $0).json)] } ?? [])
        var submitted: TrackedRequest?
        var warnings: [String] = []
        do {
            let whole = launch.then(.put(Keys.revision(name, 1), json))
            let result = try await claiming(specification, in: organisation, whole) {
                try await submit(request, with: $0, source: source.json, rider: attachedWrites)
            }
            submitted = result?.request
            warnings = result?.warnings ?? []
        } catch let error as OperationError where error.kind == .tooLarge {
            // The first release stored one copy, and its files must still launch. `spec` then stands for revision 1.
            submitted = try await claiming(specification, in: organisation, launch) {
                try await submit(request, with: $0, rider: attachedWrites)
            }
            warnings = ["\(name) cannot be updated or scaled: \(Self.sizeComplaint(bytes: 2 * json.count))"]
        }
        guard let submitted else {
            _ = try await requireOwnSecrets(of: name, organisation: organisation)
            if try await client.get(.key(Keys.specification(name))).first == nil {
                try await requireSameWaitingSettings(as: source, of: name)
                throw OperationError(
                    .refused, "\(name) or its secrets were changed meanwhile; launch it again",
                    cause: .init(.conflict, .assembly, name))
            }
            throw try await nameTaken(name)
        }
        return Launched(
            name: name, launch: submitted.position, instances: specification.steered(by: nil).instances,
            request: submitted, warnings: built.warnings + pinWarnings + checked.warnings + warnings,
            addresses: checked.addresses)
    }

    func requireFreeName(_ name: String) async throws {
        if try await client.get(.key(Keys.wanted(name))).first != nil { throw try await nameTaken(name) }
    }

    private func nameTaken(_ name: String) async throws -> OperationError {
        let record = try await inventory([.key(Keys.state(name))]).states[name]?.value
        let state = record.map { "and \($0.state.phrase)" } ?? "not looked at by an engine yet"
        return OperationError(
            .refused,
            "assembly \(name) exists already, \(state); change it (megam deploy), destroy it (megam destroy \(name) "
                + "--wait) or launch under another name (--name)", cause: .init(.nameTaken, .assembly, name))
    }

    static func sizeComplaint(bytes: Int) -> String {
        "the specification and its history need \(bytes >> 10) KiB in one transaction, which is too large for the store; "
            + "move long texts into `files`, or raise the store's --max-request-bytes"
    }
}

extension AssemblySpecification {
    func requireSound(named name: String? = nil) throws(OperationError) {
        if let complaint = complaint(named: name) { throw OperationError(.invalid, complaint.description) }
    }
}
