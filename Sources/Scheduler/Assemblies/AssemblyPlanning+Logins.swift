import LaunchModel

/// Gives each node the registry logins of its own instances, and no others.
extension AssemblyPlanning {
    /// Brings the login of every assignment up to date.
    mutating func passOnLogins() {
        let outdated = roster.assignedInstances.values.joined().filter {
            $0.assignment.registryLogin != allowance.logins?.login(for: $0.component)
        }
        for assigned in outdated.sorted(by: { $0.instance < $1.instance }) {
            let login = allowance.logins?.login(for: assigned.component)
            roster.change(assigned) { $0.assignment.registryLogin = login }
        }
    }
}
