import EtcdClient
import LaunchModel

/// Finds the bundles that a node's assignments and preflights need.
package struct BundleNeeds {
    private let client: EtcdClient
    private let node: String

    package init(of node: String, in client: EtcdClient) {
        self.client = client
        self.node = node
    }

    /// Whether an assignment or a preflight of the node names the bundle.
    package func includes(_ digest: String) async throws -> Bool {
        let orders = try await orders()
        if orders.assigned.contains(digest) { return true }
        // A preflight alone proves nothing, because the node writes its result into that key and could change the digest
        // too. So the digest counts only if the assembly's specification also names it.
        for assembly in orders.preflights[digest] ?? [] {
            let value = try await client.get(.key(Keys.specification(assembly))).first?.value ?? []
            let components = (try? AssemblySpecification(json: value))?.components ?? []
            if components.flatMap(\.neededBundles).contains(where: { $0.digest == digest }) { return true }
        }
        return false
    }

    /// Returns all such digests, for the node itself.
    func all() async throws -> Set<String> {
        let orders = try await orders()
        return orders.assigned.union(orders.preflights.keys)
    }

    /// Returns the components of the node's assignments and preflights.
    func components() async throws -> [ComponentSpecification] {
        try await client.get(.prefix(Keys.agent(node))).kvs.compactMap { stored in
            if case .assignment = StoreKey(key: stored.key) { return try? Assignment(json: stored.value).component }
            guard Preflight.ID(key: String(decoding: stored.key, as: UTF8.self)) != nil else { return nil }
            return try? Preflight(json: stored.value).component
        }
    }

    /// Whether the node has an assignment that runs a built image of the assembly.
    func includesImage(of assembly: String) async throws -> Bool {
        try await client.get(.prefix(Keys.agent(node))).kvs.contains { stored in
            guard case .assignment(_, let instance) = StoreKey(key: stored.key), instance.assembly == assembly else {
                return false
            }
            return (try? Assignment(json: stored.value))?.component.container?.imageBuild != nil
        }
    }

    /// - Returns: for the preflights, the assemblies by digest.
    private func orders() async throws -> (assigned: Set<String>, preflights: [String: Set<String>]) {
        var assigned: Set<String> = []
        var preflights: [String: Set<String>] = [:]
        for stored in try await client.get(.prefix(Keys.agent(node))).kvs {
            if case .assignment = StoreKey(key: stored.key) {
                let bundles = (try? Assignment(json: stored.value).component.neededBundles) ?? []
                assigned.formUnion(bundles.map(\.digest))
            } else if stored.keyText == Keys.maintenance(node) {
                let files = (try? MaintenanceOrder(json: stored.value))?.packages?.files ?? []
                assigned.formUnion(files.compactMap(\.bundle?.digest))
            } else if let id = Preflight.ID(key: String(decoding: stored.key, as: UTF8.self)),
                let bundles = try? Preflight(json: stored.value).component.neededBundles
            {
                for bundle in bundles { preflights[bundle.digest, default: []].insert(id.instance.assembly) }
            }
        }
        return (assigned, preflights)
    }
}
