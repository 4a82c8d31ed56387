import EtcdClient
import LaunchModel
import Refusals
import SecretRedaction

/// A stored secret without its value.
public struct ListedSecret: Codable, Sendable {
    public var assembly: String
    public var name: String
    public var organisation: String
    /// The store's key that holds the value.
    public var key: String
    public var updatedAt: Timestamp
    public var by: String?
    /// After a change: says why a restart will not bring the value to any component.
    public var warning: String?

    init(_ id: SecretID, _ record: SecretRecord) {
        assembly = id.assembly
        name = id.name
        organisation = record.organisation
        key = id.valueKey
        updatedAt = record.time
        by = record.by
    }
}

extension SecretID {
    /// Checks names that a person has given.
    public init(checking name: String, of assembly: String) throws(OperationError) {
        if let complaint = Names.complaint(about: assembly) {
            throw OperationError(.invalid, complaint, cause: RefusalCause(.invalid, .assembly))
        }
        guard let id = SecretID(assembly: assembly, name: name) else {
            throw OperationError(.invalid, Self.nameRule, cause: RefusalCause(.invalid, .secret))
        }
        self = id
    }
}

extension LaunchStore {
    /// Lists the secrets of one assembly or of all, ordered by assembly and name.
    public func secrets(of assembly: String?) async throws -> [ListedSecret] {
        let found = try await client.get(.prefix(assembly.map { Keys.secretRecords($0) } ?? Keys.secretRecords))
        return Self.records(among: found.kvs).map { ListedSecret($0.key, $0.value) }
            .sorted { ($0.assembly, $0.name) < ($1.assembly, $1.name) }
    }

    /// Stores a secret. Runs get it at their next start.
    ///
    /// - Parameter organisation: the organisation that must have the assembly's name, or gets it; nil for the one that
    ///   has it, and else `default`.
    public func setSecret(_ id: SecretID, to value: String, organisation: String?) async throws -> ListedSecret {
        try OperationError.refuseCopy(id.assembly)
        let stored = try await client.get(.key(Keys.specification(id.assembly))).first
        let record = try await storeSecret(id, value, organisation: organisation, replaces: { _ in true })
        var listed = ListedSecret(id, record)
        // It does not depend on the value, so that a key which may only set secrets cannot test a guess.
        guard let specification = stored.flatMap({ try? AssemblySpecification(json: $0.value) }) else { return listed }
        if specification.declaredSecrets?[id.name] == true {
            listed.warning =
                "the input \(id.name) keeps its value, also at a restart; if it is generated, "
                + "megam update \(id.assembly) --reset-input \(id.name) takes the new one"
        } else if !specification.uses(id) {
            listed.warning =
                "no component gets it yet; name it under `secrets` in the file, as `VARIABLE: {secret: \(id.name)}`, "
                + "or set a variable in its place by megam env set VARIABLE --secret --name \(id.assembly)"
        }
        return listed
    }

    /// - Parameter replaces: judges a secret that exists. If false, that secret is returned as it is.
    func storeSecret(
        _ id: SecretID, _ value: String, organisation: String?, isFromInput: Bool = false,
        replaces: (SecretRecord) -> Bool
    ) async throws
        -> SecretRecord
    {
        while true {
            let state = try await secretState(id)
            let owner = organisation ?? state.owners.first ?? Ownership.standard
            var record = SecretRecord(organisation: owner, time: .now, by: caller, given: value)
            record.isFromInput = isFromInput
            try Self.check(value, record)
            if let other = state.owners.first(where: { $0 != owner }) { throw foreign(id.assembly, of: other) }
            if let present = state.records[id], !replaces(present) { return present }
            if state.foreignBindings.contains(id.name) { try record.checkAsForeignPassword(named: id.name) }
            // A key without a record was written by hand, so nothing says whose it is.
            if verified == true, state.owners.isEmpty, state.hasValue {
                throw OperationError(
                    .refused,
                    "the store has the key \(id.valueKey) already; choose another name, or delete it by gulpctl del",
                    cause: RefusalCause(.nameTaken, .secret, id.name))
            }
            guard SecretBudget.holds(state.records.merging([id: record]) { $1 }.values.map(\.value)) else {
                throw OperationError(
                    .refused, "\(id.assembly) may have \(SecretBudget.rule); remove one, or put large data into files",
                    cause: RefusalCause(.limitReached, .secret))
            }
            let write = state.replacement(of: id).then(
                .put(id.valueKey, Array(value.utf8)), .put(id.recordKey, record.json))
            if try await client.change(write).succeeded { return record }
        }
    }

    /// Deletes a secret. Runs that have it go on.
    ///
    /// - Parameter organisation: the secret of any other organisation counts as missing; nil for any.
    public func removeSecret(_ id: SecretID, organisation: String?) async throws -> ListedSecret {
        while true {
            let state = try await secretState(id)
            let own = state.records.filter { organisation == nil || $0.value.organisation == organisation }
            guard let record = own[id] else { throw Self.missing(id, among: own.keys.map(\.name)) }
            try await requireUnbound(id)
            let write = state.replacement(of: id).then(.delete(.key(id.valueKey)), .delete(.key(id.recordKey)))
            if try await client.change(write).succeeded { return ListedSecret(id, record) }
        }
    }

    /// Returns the error for an unknown secret, with the nearest of the assembly's names.
    public static func missing(_ id: SecretID, among names: [String]) -> OperationError {
        .missing(
            "\(id.assembly) has no secret", id.name, as: .secret, among: names.sorted(),
            otherwise: "megam secrets lists them")
    }

    /// Refuses a launch that would inherit another organisation's secrets.
    ///
    /// - Returns: a comparison that fails if a secret is added meanwhile.
    func requireOwnSecrets(of assembly: String, organisation: String?) async throws -> Transaction.Compare {
        let found = try await client.get(.prefix(Keys.secretRecords(assembly)))
        let owners = Self.records(among: found.kvs).values.map(\.organisation)
        if let other = owners.first(where: { $0 != organisation ?? Ownership.standard }) {
            throw foreign(assembly, of: other)
        }
        return .createRevision(.prefix(Keys.secretRecords(assembly)), .less, found.header.revision + 1)
    }

    /// A caller of a gateway may have no right to know the other organisation.
    private func foreign(_ assembly: String, of owner: String) -> OperationError {
        if verified == true { return OperationError.takenElsewhere(assembly) }
        let text =
            "the name \(assembly) or its secrets belong to the organisation \(owner); give --organisation \(owner), or use another name"
        return OperationError(.refused, text, cause: RefusalCause(.nameTaken, .assembly, assembly))
    }

    private static func check(_ value: String, _ record: SecretRecord) throws(OperationError) {
        guard value.utf8.count <= SecretRecord.maximumBytes else {
            throw OperationError(
                .tooLarge, "a secret has at most 64 KiB; put large data into files",
                cause: RefusalCause(.tooLarge, .secret, limit: SecretRecord.maximumBytes))
        }
        guard !record.value.isEmpty, !value.utf8.contains(0) else {
            throw OperationError(.invalid, "a secret's value must be a text that is not empty and has no NUL")
        }
    }

    static func records(among keys: [KeyValue]) -> [SecretID: SecretRecord] {
        var records: [SecretID: SecretRecord] = [:]
        for key in keys {
            guard let id = SecretID(recordKey: key.keyText) else { continue }
            // A damaged record keeps its name from everybody until it is removed. No organisation has the empty name.
            records[id] =
                (try? SecretRecord(json: key.value))
                ?? SecretRecord(organisation: "", time: Timestamp(milliseconds: 0), by: nil, given: "")
        }
        return records
    }

    private func secretState(_ id: SecretID) async throws -> SecretState {
        let name = id.assembly
        let ranges: [KeyRange] = [
            .prefix(Keys.secretRecords(name)), .key(Keys.specification(name)), .key(Keys.organisation(name)),
            .key(Keys.formerSecrets(name)), .key(id.valueKey),
        ]
        let read = try await client.commit(Transaction().then(ranges.map { .get($0) }))
        let records = Self.records(among: read.get(0)?.kvs ?? [])
        let launch = read.get(1)?.first?.createRevision ?? 0
        let owner =
            read.get(2)?.first.map { (try? Ownership(json: $0.value))?.organisation ?? "" } ?? Ownership.standard
        let launched = read.get(1)?.first.flatMap { try? AssemblySpecification(json: $0.value) }
        return SecretState(
            revision: read.header.revision, launch: launch, records: records,
            owners: (launch == 0 ? [] : [owner]) + records.values.map(\.organisation).sorted(),
            former: read.get(3)?.first.flatMap { try? FormerSecrets(json: $0.value) } ?? FormerSecrets(),
            hasValue: read.get(4)?.first != nil,
            foreignBindings: launched?.bindings(beyond: owner) ?? [])
    }
}

/// An assembly's secrets as they were read for a change.
private struct SecretState {
    let revision: Int64
    /// 0 if the assembly is not launched.
    let launch: Int64
    let records: [SecretID: SecretRecord]
    /// The organisation of the assembly, and then those of its secrets.
    let owners: [String]
    let former: FormerSecrets
    let hasValue: Bool
    /// The names of the assembly's bindings to other organisations.
    let foreignBindings: Set<String>

    /// Begins a transaction that holds only while this state does, and keeps the secret's old value hidden.
    func replacement(of id: SecretID) -> Transaction {
        let formerKey = Keys.formerSecrets(id.assembly)
        let unchanged = Transaction.if(
            .createRevision(.key(Keys.specification(id.assembly)), .equal, launch),
            .modRevision(.prefix(Keys.secretRecords(id.assembly)), .less, revision + 1),
            .modRevision(.key(formerKey), .less, revision + 1))
        guard launch != 0, let old = records[id]?.value, !old.isEmpty else { return unchanged }
        var former = former
        former.add(old)
        return unchanged.then(.put(formerKey, former.json))
    }
}

extension AssemblySpecification {
    /// Whether a component, a binding or a backup reads a stored secret.
    fileprivate func uses(_ id: SecretID) -> Bool {
        backupSecrets.contains(id.name)
            || components.contains { component in
                component.secrets?.contains { $0.location == id.valueKey } == true
                    || component.foreignBindings.contains { $0.description == id.name }
            }
    }
}
