import EtcdClient
import LaunchModel
import SecretRedaction

extension Inventory {
    /// Returns the assemblies that bind a component of this one, sorted. One of another organisation reads `NAME (ORGANISATION)`.
    package func clients(of name: String) -> [String] {
        guard let provider = specifications[name]?.value else { return [] }
        let owner = organisations[name] ?? Ownership.standard
        return specifications.compactMap { client, stored in
            let organisation = organisations[client] ?? Ownership.standard
            let binds = stored.value.components.flatMap(\.foreignBindings).contains {
                $0.assembly == name && $0.granted(by: provider, of: owner, to: organisation) != nil
            }
            // A trial copy names this assembly, and binds a copy of it.
            guard binds, TrialID(ofAssembly: client) == nil, wanted[client]?.value.state != .destroyed else {
                return nil
            }
            return organisation == owner ? client : "\(client) (\(organisation))"
        }.sorted()
    }
}

extension LaunchStore {
    /// Warns of bindings that will wait. Like the engine, it does not reveal whether the provider is missing or only lacks a
    /// grant.
    func providerWarnings(about file: AssemblySpecification, organisation: String?) async throws -> [String] {
        let client = organisation ?? Ownership.standard
        func isOffered(_ target: ForeignComponent) async throws -> Bool {
            let found = try await inventory(Assembly.ranges(target.assembly))
            guard let provider = found.specifications[target.assembly]?.value else { return false }
            return target.granted(
                by: provider, of: found.organisations[target.assembly] ?? Ownership.standard, to: client) != nil
        }
        var warnings: [String] = []
        for target in Set(file.components.flatMap(\.foreignBindings)).sorted() where try await !isOffered(target) {
            var swapped = target
            (swapped.component, swapped.assembly) = (target.assembly, target.component)
            let advice =
                try await isOffered(swapped) ? "write \(swapped), with the component first" : "its clients wait for it"
            warnings.append("binds: \(target) is not launched, or is not offered to this organisation; \(advice)")
        }
        return warnings
    }

    /// Refuses the removal of a binding's secret, by which ``clients(of:)`` finds the client.
    func requireUnbound(_ id: SecretID) async throws {
        guard let provider = ForeignComponent(id.name) else { return }
        let client = try await inventory(Assembly.ranges(id.assembly)).specifications[id.assembly]?.value
        guard client?.components.contains(where: { $0.foreignBindings.contains(provider) }) == true else { return }
        throw OperationError(
            .refused, "\(id.assembly) binds \(provider), which needs this secret; remove the binding first",
            cause: .init(.inUse, .secret, id.name))
    }

    /// Finds the clients without reading all assemblies: each has a secret that is named after its binding.
    func clients(of name: String) async throws -> [String] {
        var options = GetOptions()
        options.keysOnly = true
        let secrets = try await client.get(.prefix(Keys.secretRecords), options: options).kvs
            .compactMap { SecretID(recordKey: $0.keyText) }
        var found: [String] = []
        for other in Set(secrets.filter { ForeignComponent($0.name)?.assembly == name }.map(\.assembly)).sorted() {
            found += try await inventory(Assembly.ranges(name) + Assembly.ranges(other)).clients(of: name)
        }
        return found
    }
}
