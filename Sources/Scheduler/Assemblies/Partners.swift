import LaunchModel
import SecretRedaction

/// The other assemblies that one assembly binds, and those that bind it, for one round.
struct Partners {
    /// An assembly that binds a component.
    struct Client {
        var assembly: String
        var organisation: String
        /// The name by which the provider knows the client. For a client of another organisation it includes that
        /// organisation, because a different one may later launch an assembly of the same name.
        var name: String
        /// nil if its secret is missing or unusable.
        var password: String?
    }

    /// The state of one binding.
    enum Link {
        /// The first variables are for a client with names, and the second for one without.
        case ready(named: [String: String], plain: [String: String])
        case waiting
        case unknown
        case unusableSecret
        case refused(String)
    }

    /// A shorter secret of another organisation's provider is not hidden in the client's logs.
    private static let shortestOffered = 8

    /// By the binding's name.
    private(set) var links: [String: Link] = [:]
    /// By component, the oldest binding first.
    private(set) var clients: [String: [Client]] = [:]
    /// The secrets of other assemblies that this one gets, by their organisation.
    private(set) var secrets: [String: Set<String>] = [:]
    /// The values that are hidden for this assembly so far.
    let hidden: StoreEntry<FormerSecrets>?
    let organisation: String

    init(
        of name: String, in cluster: ClusterView, _ graph: BindingGraph, _ nodes: NodesNow,
        _ configuration: Planner.Configuration
    ) {
        hidden = cluster.hiddenSecrets[name]
        organisation = cluster.assemblies[name]?.organisation ?? ""
        for (component, all) in cluster.clients(of: name, graph) {
            clients[component] = Array(all.prefix(Offer.maximumClients))
            guard cluster.assemblies[name]?.specification?.value?.component(component)?.offer?.hasLogins == true
            else { continue }
            for client in all.prefix(Offer.maximumClients) {
                guard let password = client.password else { continue }
                hide(password, of: client.organisation, ifForeignFrom: Offer.shortestForeignPassword)
            }
        }
        for target in graph.bindings[name] ?? [] {
            links[target.description] = link(of: name, to: target, in: cluster, graph, nodes, configuration)
        }
    }

    /// Another organisation must not blank ordinary words in this one's logs, so its secrets need a least length.
    private mutating func hide(_ secret: String, of owner: String, ifForeignFrom length: Int) {
        var parts = SecretIndex.withParts(secret)
        if owner != organisation {
            // Each line of a secret is hidden by itself, without its indentation.
            func longLines(of part: String) -> String {
                part.split(whereSeparator: \.isNewline).filter { line in line.count { !$0.isWhitespace } >= length }
                    .joined(separator: "\n")
            }
            parts = parts.map(longLines).filter { !$0.isEmpty }
        }
        if !parts.isEmpty { secrets[owner, default: []].formUnion(parts) }
    }

    private mutating func link(
        of name: String, to binding: ForeignComponent, in cluster: ClusterView, _ graph: BindingGraph,
        _ nodes: NodesNow, _ configuration: Planner.Configuration
    ) -> Link {
        guard let target = cluster.target(of: binding, for: name),
            let provider = cluster.checkedAssembly(target.assembly),
            let specification = provider.specification?.value,
            let component = target.granted(by: specification, of: provider.organisation, to: organisation)
        else { return .unknown }
        var login: [String: String] = [:]
        let all = cluster.clients(of: target.assembly, graph)[target.component] ?? []
        guard let client = all.prefix(Offer.maximumClients).first(where: { $0.assembly == name }) else {
            return .refused("it has \(Offer.maximumClients) clients already")
        }
        if component.offer?.hasLogins == true {
            guard client.name.utf8.count <= Offer.longestClientName else {
                return .refused(
                    "the name \(client.name) passes \(Offer.longestClientName) characters; shorten the assembly's")
            }
            guard let password = client.password else { return .unusableSecret }
            login = ["CLIENT_NAME": client.name, "CLIENT_PASSWORD": password]
        }
        if TrialID(ofAssembly: name) != nil, provider.mayReadArchive { return .waiting }
        var endpoints = Directory.endpoints(
            of: target.component, in: Roster(provider, alive: nodes.alive), nodes: nodes)
        guard let first = endpoints.instances.first else { return .waiting }
        let ready = first.outputs[Offer.readyClientsOutput]?.split(separator: ",") ?? []
        guard login.isEmpty || ready.contains(client.name[...]) else { return .waiting }
        if !login.isEmpty { endpoints.instances[0].outputs[Offer.readyClientsOutput] = nil }
        endpoints = endpoints.cut(to: Directory.maximumBindingBytes / 2) { $0.json.count }

        let isOwn = provider.organisation == organisation
        let terms = Terms(component: component, name: binding.description, login: login, isTrusted: isOwn)
        guard let plain = terms.variables(from: endpoints),
            let named = terms.variables(from: isOwn ? endpoints.byName(of: component, target) : endpoints)
        else { return .waiting }
        let outputs = first.outputs.values.filter { configuration.outputFilter?($0, target.assembly) ?? $0 != $0 }
        for secret in SecretInputs.values(of: [specification]).union(outputs)
        where plain.values.contains(where: { $0.contains(secret) }) {
            hide(secret, of: provider.organisation, ifForeignFrom: Self.shortestOffered)
        }
        return .ready(named: named, plain: plain)
    }
}

/// Makes the variables that one client gets of a component.
private struct Terms {
    let component: ComponentSpecification
    let name: String
    let login: [String: String]
    /// Another organisation must not set a variable such as `LD_PRELOAD`, so its variables all have the binding's prefix.
    let isTrusted: Bool

    /// Returns nil if an output that the offer names is missing.
    func variables(from endpoints: Endpoints) -> [String: String]? {
        guard let offered = component.offer?.environment else { return endpoints.variables(of: name) }
        let known = endpoints.variables(of: Offer.ownSource).merging(login) { _, login in login }
        var variables: [String: String] = [:]
        for (variable, text) in offered {
            let template = EnvironmentTemplate(text)
            guard template.references.allSatisfy({ known[$0.variable] != nil }) else { return nil }
            let value = template.expanded { template.bracketed(known[$0.variable] ?? "", at: $0) }
            variables[Names.variable("\(name)_\(variable)")] = value
            if isTrusted { variables[variable] = value }
        }
        return variables.reduce(0) { $0 + $1.value.utf8.count } <= Directory.maximumBindingBytes ? variables : nil
    }
}

extension Endpoints {
    /// Returns the component's name in place of its instances, if that leads to the same ports on all of them.
    fileprivate func byName(of component: ComponentSpecification, _ target: ForeignComponent) -> Endpoints {
        let ports = (component.ports ?? []).map { (name: $0.name, number: $0.inside ?? $0.number) }
        guard component.hasNames == true, var one = instances.first, ports.allSatisfy({ $0.number != nil }) else {
            return self
        }
        one.host = "\(target.component).\(target.assembly)"
        one.port = ports.first?.number
        for port in ports { one.ports[port.name] = port.number }
        return Endpoints(instances: [one])
    }
}

extension ClusterView {
    /// Returns the component to which a client's binding leads. Between copies the marks must agree with the names.
    fileprivate func target(of binding: ForeignComponent, for client: String) -> ForeignComponent? {
        guard let found = binding.resolved(for: client) else { return nil }
        guard TrialID(ofAssembly: client) != nil else { return found }
        let original = assemblies[found.assembly]?.mark(asCopy: found.assembly)?.original
        return original == binding.assembly && assemblies[client]?.mark(asCopy: client) != nil ? found : nil
    }

    /// Returns the assemblies that bind each component of a provider and may do so, the oldest binding first.
    fileprivate func clients(of name: String, _ graph: BindingGraph) -> [String: [Partners.Client]] {
        guard let names = graph.clients[name], let provider = assemblies[name],
            let specification = provider.specification?.value
        else { return [:] }
        func secret(_ client: String, _ target: ForeignComponent) -> StoreEntry<SecretRecord>? {
            let secretName = TrialID(ofAssembly: client).map { target.secretName(in: $0) } ?? target.description
            return SecretID(assembly: client, name: secretName).flatMap { bindingSecrets[$0] }
        }
        func bindings(of client: String) -> [ForeignComponent] {
            let all: Set<ForeignComponent> = graph.bindings[client] ?? []
            return all.filter { self.target(of: $0, for: client)?.assembly == name }.sorted()
        }
        // A binding's secret is as old as the binding, so a new client never takes the place of one that is served.
        func age(_ client: String) -> (Int64, String) {
            let own = bindings(of: client)
            return (own.compactMap { secret(client, $0)?.createRevision }.min() ?? .max, client)
        }
        var found: [String: [Partners.Client]] = [:]
        for client in names.sorted(by: { age($0) < age($1) }) where assemblies[client]?.specification != nil {
            let organisation = assemblies[client]?.organisation ?? ""
            // The restored data knows a copy by the name of its original.
            let known = assemblies[client]?.mark(asCopy: client)?.original ?? client
            for target in bindings(of: client) {
                guard target.granted(by: specification, of: provider.organisation, to: organisation) != nil,
                    found[target.component]?.last?.assembly != client
                else { continue }
                let password = secret(client, target)?.value.flatMap {
                    $0.organisation == organisation ? $0.value : nil
                }
                found[target.component, default: []].append(
                    Partners.Client(
                        assembly: client, organisation: organisation,
                        name: organisation == provider.organisation ? known : "\(organisation)_\(known)",
                        password: password.flatMap { Offer.isPassword($0) ? $0 : nil }))
            }
        }
        return found
    }
}
