import LaunchModel

/// Knows which assemblies bind components of which others, so that a change of one gives its partners a round.
struct BindingGraph: Sendable {
    /// By client, as its components name them.
    private(set) var bindings: [String: Set<ForeignComponent>] = [:]
    /// By the assembly to which their bindings lead.
    private(set) var clients: [String: Set<String>] = [:]

    /// Takes an assembly's present bindings, and returns its present and former partners.
    mutating func update(_ name: String, _ assembly: AssemblyView?) -> Set<String> {
        // An old run needs its binding until it has ended.
        let assigned = (assembly?.assignments ?? [:]).values.flatMap(\.values).compactMap(\.value?.component.binds)
        let wanted = (assembly?.specification?.value?.components ?? []).compactMap(\.binds)
        let present = Set((wanted + assigned).joined().compactMap(\.foreign))
        func assemblies(of targets: Set<ForeignComponent>) -> Set<String> {
            Set(targets.compactMap { $0.resolved(for: name)?.assembly })
        }
        let providers = assemblies(of: present)
        let all = providers.union(assemblies(of: bindings[name] ?? []))
        bindings[name] = present.isEmpty ? nil : present
        for provider in all { clients.set(provider, name, isPresent: providers.contains(provider)) }
        return all.union(clients[name] ?? [])
    }
}
