import Foundation
import LaunchModel
import Refusals
import SecretHiding

/// The secrets that a file asks for and its assembly does not have yet: those of generated inputs, and the password of each
/// binding to another assembly.
struct NewSecrets {
    fileprivate var values: [SecretID: String] = [:]
    fileprivate var organisation = Ownership.standard

    var isEmpty: Bool { values.isEmpty }
}

extension LaunchStore {
    /// Replaces the placeholders of generated inputs by their stored secrets. It writes nothing.
    ///
    /// - Parameter draws: whether a missing secret gets a value. A plan keeps the placeholder.
    func fillGeneratedInputs(of specification: inout AssemblySpecification, organisation: String?, draws: Bool = true)
        async throws -> NewSecrets
    {
        let inputs = specification.inputsToGenerate
        // A backup reads its password from the stored secret, also if the input of that name was given.
        let given = specification.components.compactMap(\.backup?.password).filter {
            specification.inputs[$0]?.isEmpty == false && !inputs.contains($0)
        }
        let names = Set(inputs + given + specification.components.flatMap(\.foreignBindings).map(\.description))
        var new = NewSecrets(organisation: organisation ?? Ownership.standard)
        guard !names.isEmpty else { return new }
        let stored = Self.records(among: try await client.get(.prefix(Keys.secretRecords(specification.name))).kvs)
        var text = String(decoding: specification.json, as: UTF8.self)
        for case let id? in names.sorted().map({ SecretID(assembly: specification.name, name: $0) }) {
            var value = stored[id].flatMap { $0.organisation == new.organisation ? $0.value : nil }
            if value == nil, draws {
                value = given.contains(id.name) ? specification.inputs[id.name] : GeneratedInputs.draw()
                new.values[id] = value
            }
            guard let value, inputs.contains(id.name) else { continue }
            let escaped = String(decoding: JSONTree.text(value).json.dropFirst().dropLast(), as: UTF8.self)
            text = text.replacingOccurrences(of: GeneratedInputs.placeholder(for: id.name), with: escaped)
        }
        if !inputs.isEmpty { specification = try AssemblySpecification(json: Array(text.utf8)) }
        return new
    }

    /// Stores the new secrets. It comes before a build, so that a repeated call finds the same values.
    func store(_ new: NewSecrets) async throws {
        for (id, value) in new.values.sorted(by: { $0.key.name < $1.key.name }) {
            guard try await storeSecret(id, value, organisation: new.organisation, replaces: false).value != value
            else { continue }
            throw OperationError(
                .refused, "the secret \(id.name) of \(id.assembly) was set meanwhile; try again",
                cause: .init(.conflict, .assembly, id.assembly))
        }
    }
}
