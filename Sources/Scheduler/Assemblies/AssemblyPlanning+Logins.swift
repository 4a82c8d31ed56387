import LaunchModel

/// Gives each node the registry logins of its own instances, and no others.
extension AssemblyPlanning {
    /// An older agent gets none, because it would drop the field when it answers a preflight.
    func registryLogin(for component: ComponentSpecification, on node: String) -> RegistryCredentials? {
        guard let logins = allowance.logins, nodes.records[node]?.value?.has(.registries) == true else { return nil }
        return logins.login(for: component)
    }

    /// Brings the login of every assignment up to date.
    mutating func passOnLogins() {
        let outdated = roster.holdings.values.joined().filter {
            $0.assignment.registryLogin != registryLogin(for: $0.component, on: $0.node)
        }
        for assigned in outdated.sorted(by: { $0.instance < $1.instance }) {
            let login = registryLogin(for: assigned.component, on: assigned.node)
            roster.change(assigned) { $0.assignment.registryLogin = login }
        }
    }
}
