import LaunchModel

/// Knows which assemblies bind components of which others, so that a change of one gives its partners a round.
struct BindingGraph: Sendable {
    /// By client.
    private(set) var bindings: [String: Set<ForeignComponent>] = [:]
    /// By the assembly that they bind.
    private(set) var clients: [String: Set<String>] = [:]

    /// Takes an assembly's present bindings, and returns its present and former partners.
    mutating func update(_ name: String, _ assembly: AssemblyView?) -> Set<String> {
        // An old run needs its binding until it has ended.
        let assigned = (assembly?.assignments ?? [:]).values.flatMap(\.values).compactMap(\.value?.component.binds)
        let wanted = (assembly?.specification?.value?.components ?? []).compactMap(\.binds)
        let present = Set((wanted + assigned).joined().compactMap(\.foreign))
        let providers = Set(present.map(\.assembly))
        let all = providers.union((bindings[name] ?? []).map(\.assembly))
        bindings[name] = present.isEmpty ? nil : present
        for provider in all { clients.set(provider, name, isPresent: providers.contains(provider)) }
        return all.union(clients[name] ?? [])
    }
}
