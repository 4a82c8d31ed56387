/// The habits of Docker that a service of a compose file relies on.
extension ComponentSpecification {
    /// Whether it was written as a service of Compose, which takes its image's declarations.
    package var followsCompose: Bool { container?.inherits != nil }

    /// The components that it awaits as with `condition: service_healthy`.
    package var dependenciesOnHealth: [String] { dependsOn.filter { awaitsStartOf?.contains($0) != true } }

    /// The names under which a run finds its own address, so that it can listen there. Replicas keep the common address,
    /// by which they find each other, and so does a component whose name leads to its primary.
    package var namesOfOwnAddress: [String] {
        findsOwnAddress == true && count <= 1 && primary == nil ? [name] + (aliases ?? []) : []
    }
}

extension AssemblySpecification {
    /// Gives a new compose project `own-addresses`, unless its file decides. An update keeps the assembly's choice, because
    /// a service may have stored or announced the address of its name.
    package mutating func settleOwnAddresses(after current: AssemblySpecification?) {
        let former: [ComponentSpecification] = current?.components.filter(\.isNamedContainer) ?? []
        guard former.isEmpty || former.contains(where: { $0.findsOwnAddress == true }) else { return }
        for (index, component) in components.enumerated()
        where component.isNamedContainer && component.followsCompose && component.findsOwnAddress == nil {
            components[index].findsOwnAddress = true
        }
    }
}

extension HealthCheck {
    private static let dockersStartIntervalMilliseconds: Int64 = 5_000
    /// The longest wait for the moment at which Docker would probe a run. Without this cap, a check with a long interval
    /// could delay a launch for hours, which it did not in release 0.5.
    package static let longestAwaitedIntervalMilliseconds: Int64 = 60_000

    /// Returns the age of a run at Docker's first probe from this age on. Docker probes once in each interval, and not at the start.
    package func dockersProbe(from age: Int64) -> Int64 {
        // The translation of a compose file adds the retries' time to `start_period`.
        let startPeriod: Int64 = graceMilliseconds - Int64(threshold) * intervalMilliseconds
        let interval: Int64 = age < startPeriod ? Self.dockersStartIntervalMilliseconds : intervalMilliseconds
        let step: Int64 = min(max(1, interval), Self.longestAwaitedIntervalMilliseconds)
        return (max(0, age - 1) / step + 1) * step
    }
}
