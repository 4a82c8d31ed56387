import EtcdClient
import LaunchModel

extension LaunchStore {
    /// Returns warnings for a plan about preflights that will fail, as far as the store shows it.
    /// The plan's steps show a fixed port that another instance holds, and the pinning warns of images.
    func preflightWarnings(
        about file: AssemblySpecification, in cluster: Inventory, organisation: String
    ) async throws
        -> [String]
    {
        // A plan must not show which keys exist beyond an organisation's reach.
        let seesAll =
            !cluster.admissions.isEnforced
            || cluster.rules[organisation]?.value.permissions.allows(.outsideKeys) == true
        return try await missingSecrets(of: file, below: seesAll ? "" : Keys.application(file.name))
    }

    /// Warns of fixed ports that the ingress holds. A file with `80:80` means to serve the web, which it does only by a
    /// route. It also warns of fixed ports that lead past a route's guard.
    func ingressPortWarnings(about file: AssemblySpecification) async throws -> [String] {
        let fixed = file.components.flatMap { component in
            (component.ports ?? []).filter { $0.isUDP != true }.compactMap(\.number).map {
                (component: component.name, port: $0)
            }
        }
        if fixed.isEmpty { return [] }
        let held = Set(try await inventory([.prefix(Keys.nodes)]).nodes.values.flatMap { $0.value.doorPorts ?? [] })
        let taken: [String] = fixed.filter { held.contains($0.port) }.map {
            "the ingress nodes hold port \($0.port), so \($0.component) needs another node, perhaps a new machine, and the cluster's "
                + "address does not lead to that port; write `routes: [auto]` in place of the fixed port "
                + "(in a compose file below x-megam, with only the container's port in ports)"
        }
        return taken + file.components.flatMap(\.unguardedPortWarnings)
    }

    private func missingSecrets(of file: AssemblySpecification, below prefix: String) async throws -> [String] {
        let secrets = file.components.flatMap { component in
            (component.secrets ?? []).filter { $0.source == .key && $0.location.utf8.starts(with: prefix.utf8) }.map {
                (component: component.name, secret: $0)
            }
        }
        var keysOnly = GetOptions()
        keysOnly.keysOnly = true
        var warnings: [String] = []
        // A transaction has at most 128 operations.
        for start in stride(from: 0, to: secrets.count, by: 100) {
            let batch = secrets[start...].prefix(100)
            let read = try await client.commit(
                Transaction().then(batch.map { .get(.key($0.secret.location), options: keysOnly) }))
            for (index, use) in batch.enumerated() where read.get(index)?.first == nil {
                warnings.append(
                    "\(use.component) cannot start without its secret \(use.secret.variable): the key "
                        + "\(use.secret.location) is not in the store")
            }
        }
        return warnings
    }
}

extension ComponentSpecification {
    /// A warning for each fixed port that reaches the listener of a guarded route.
    var unguardedPortWarnings: [String] {
        (ports ?? []).compactMap { fixed -> String? in
            guard let number = fixed.number ?? fixed.lowest, fixed.isUDP != true else { return nil }
            // A container may publish one listener under several ports.
            let listener = fixed.inside ?? number
            let guarded = routes?.first { route in
                guard route.isGuarded, let target = port(of: route) else { return false }
                return (target.inside ?? target.number ?? target.lowest) == listener
            }
            guard let guarded else { return nil }
            let field = guarded.password == nil ? "allow-from" : "password"
            return
                "port \(number) of \(name) answers on its node without the route's `\(field)`, and a fixed port may be "
                + "open to everybody; remove the fixed number (in a compose file, write only the container's port in ports)"
        }
    }
}
