import EtcdClient
import Foundation
import LaunchModel
import Refusals
import SecretRedaction

/// The secrets that a file asks for and its assembly does not have yet: those of generated inputs, and the password of each
/// binding to another assembly.
struct NewSecrets {
    fileprivate let assembly: String
    fileprivate let organisation: String
    /// The secrets as they were read, by name.
    fileprivate var present: [String: SecretRecord] = [:]
    fileprivate var values: [String: (text: String, isFromInput: Bool)] = [:]
    /// A sentence for each input that keeps a value which was not generated.
    fileprivate(set) var warnings: [String] = []

    var isEmpty: Bool { values.isEmpty }

    fileprivate mutating func draw(_ name: String) -> String {
        let text = GeneratedInputs.draw()
        values[name] = (text, false)
        return text
    }

    /// Keeps an input's value as its secret. It replaces no secret that was generated or set.
    ///
    /// - Parameter isFinal: no later value of the input replaces it.
    fileprivate mutating func keep(_ text: String, as name: String, isFinal: Bool) {
        // A secret is read back without its final newline, so it cannot keep a value that ends with one.
        let fits = text.utf8.count <= SecretRecord.maximumBytes && text.last?.isNewline == false
        guard values[name] == nil, !text.isEmpty, fits || isFinal else { return }
        if let record = present[name], record.isFromInput != true || (record.value == text && !isFinal) { return }
        values[name] = (text, !isFinal)
    }
}

extension LaunchStore {
    /// Gives the generated inputs their values, and reads the file again with them. It writes nothing.
    ///
    /// Every launch, update and plan begins here, so nothing that was derived from a placeholder gets any further.
    ///
    /// - Parameters:
    ///   - current: nil for a launch.
    ///   - draws: whether a missing secret gets a value. A plan keeps the placeholder.
    func resolveGeneratedInputs(
        of specification: inout AssemblySpecification, from source: RevisionSource, replacing current: Assembly?,
        organisation: String?, draws: Bool = true
    ) async throws -> NewSecrets {
        // A file that was written from a revision of release 0.4 has a placeholder's hash as `password-hash`.
        specification = specification.withoutPlaceholderPasswords
        let open = specification.inputsToGenerate
        let bindings = specification.components.flatMap(\.foreignBindings).map(\.description)
        // A backup reads its password from the stored secret, also if the input of that name was given.
        let ofBackups = Set(specification.components.compactMap(\.backup?.password))
        let kept = source.generated.names.union(ofBackups)
        var new = NewSecrets(assembly: specification.name, organisation: organisation ?? Ownership.standard)
        if open.isEmpty, bindings.isEmpty, kept.isEmpty { return new }

        let records = Self.records(among: try await client.get(.prefix(Keys.secretRecords(new.assembly))).kvs)
        for (id, record) in records where record.organisation == new.organisation { new.present[id.name] = record }
        // A binding that exists keeps its password, so that release 0.4's assemblies can be updated.
        let bound = current?.specification.bindings(beyond: new.organisation) ?? []
        for name in specification.bindings(beyond: new.organisation).subtracting(bound).sorted() {
            try new.present[name]?.checkAsForeignPassword(named: name)
        }
        let isSettled = open.allSatisfy { name in
            new.present[name].map { $0.value == current?.specification.inputs[name] } ?? false
        }
        let past = try await readPast(of: current, isNeeded: !isSettled)
        var values: [String: String] = [:]
        for name in open {
            let origin = GeneratedValue(
                of: name, secret: new.present[name], revisions: past.revisions, replaced: past.replaced,
                isReset: source.generated.reset.contains(name))
            switch origin {
            case .stored(let value): values[name] = value
            case .new: if draws { values[name] = new.draw(name) }
            case .kept(let value):
                values[name] = value
                new.warnings.append(
                    "input \(name) keeps its earlier value; --reset-input \(name) takes a generated one")
            }
        }
        if !values.isEmpty, let read = source.generated.read {
            let hasOwnMachines = specification.hasOwnMachines == true
            specification = try await read(values).withoutPlaceholderPasswords
            if hasOwnMachines { specification.reserveMachines() }
        }
        guard draws else { return new }
        try specification.refusePlaceholders(of: source.generated.names.union(open))
        for name in kept { new.keep(specification.inputs[name] ?? "", as: name, isFinal: ofBackups.contains(name)) }
        for name in bindings where new.present[name] == nil { _ = new.draw(name) }
        return new
    }

    /// Turns a file into the copy of a preview, and gives each stored secret of that a value. Otherwise it does nothing.
    ///
    /// It must follow `resolveGeneratedInputs`, which reads the file again.
    func reshape(
        _ specification: inout AssemblySpecification, as previewing: Previewing?, from source: RevisionSource,
        adding generated: NewSecrets
    ) async throws -> NewSecrets {
        guard let previewing else { return generated }
        specification = try specification.previewCopy(previewing.shape)
        var new = generated
        let records = Self.records(among: try await client.get(.prefix(Keys.secretRecords(new.assembly))).kvs)
        for (id, record) in records where record.organisation == new.organisation { new.present[id.name] = record }
        if let trial = TrialID(ofAssembly: new.assembly) {
            for name in Set(specification.components.flatMap(\.foreignBindings).map { $0.secretName(in: trial) })
            where new.present[name] == nil { _ = new.draw(name) }
        }
        let references: [SecretReference] = specification.components.flatMap { $0.secrets ?? [] }
        for reference in references {
            guard let id = SecretID(valueKey: reference.location), id.assembly == new.assembly,
                new.values[id.name] == nil
            else { continue }
            let present: SecretRecord? = new.present[id.name]
            if present != nil, source.generated.names.contains(id.name) { continue }
            var given: String = previewing.variables[id.name] ?? ""
            while given.last?.isNewline == true { given.removeLast() }
            if !given.isEmpty {
                if present?.value != given { new.values[id.name] = (given, true) }
            } else if present == nil || present?.isFromInput == true {
                // The value of a variable that was unset must not stay.
                _ = new.draw(id.name)
            }
        }
        return new
    }

    /// Returns an assembly's revisions, the newest first, and the values that its secrets had before.
    ///
    /// - Parameter isNeeded: if false, only the current revision is returned, and nothing is read.
    private func readPast(of assembly: Assembly?, isNeeded: Bool) async throws -> (
        revisions: [AssemblySpecification], replaced: [String]
    ) {
        guard let assembly else { return ([], []) }
        guard isNeeded else { return ([assembly.specification], []) }
        let revisions = try await history(of: assembly).revisions.sorted { $0.key > $1.key }.map(\.value.value)
        let former = try await client.get(.key(Keys.formerSecrets(assembly.name))).first
        return (revisions, former.flatMap { try? FormerSecrets(json: $0.value) }?.values ?? [])
    }

    /// Keeps the given values that are in effect, for a later launch on the same volumes. A failed update has stored others.
    func keepInputsInEffect(of name: String) async throws {
        let records = Self.records(among: try await client.get(.prefix(Keys.secretRecords(name))).kvs)
        for (id, record) in records where record.isFromInput == true {
            let stored = try await client.get(.key(Keys.specification(name))).first
            guard let value = stored.flatMap({ try? AssemblySpecification(json: $0.value) })?.inputs[id.name] else {
                continue
            }
            var new = NewSecrets(assembly: name, organisation: record.organisation)
            new.present[id.name] = record
            new.keep(value, as: id.name, isFinal: false)
            try await store(new)
        }
    }

    /// Stores the new secrets. It comes before a build, so that a repeated call finds the same values.
    func store(_ new: NewSecrets) async throws {
        for (name, value) in new.values.sorted(by: { $0.key < $1.key }) {
            guard let id = SecretID(assembly: new.assembly, name: name) else { continue }
            let record = try await storeSecret(
                id, value.text, organisation: new.organisation, isFromInput: value.isFromInput,
                replaces: { $0 == new.present[name] })
            if record.value == value.text { continue }
            throw OperationError(
                .refused, "the secret \(id.name) of \(id.assembly) was set meanwhile; try again",
                cause: .init(.conflict, .assembly, id.assembly))
        }
    }
}

extension AssemblySpecification {
    /// Throws if the placeholder of one of these inputs is left in any field.
    func refusePlaceholders(of names: Set<String>) throws(OperationError) {
        let text = String(decoding: json, as: UTF8.self).lowercased()
        for name in names.sorted() where text.contains(GeneratedInputs.placeholder(for: name)) {
            throw OperationError(
                .invalid,
                "inputs.\(name): its placeholder, which anybody can compute, is used as a value; write ${\(name)} in "
                    + "its place, or give --input \(name)=VALUE", cause: .init(.invalid, .field, "inputs.\(name)"))
        }
    }
}
