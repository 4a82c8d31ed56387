/// The names on which the engine, the agents and the components of a copy agree.
public enum TrialContract {
    /// The agent sets it to the trial's id.
    public static let variable = "MEGAM_TRIAL"
    /// A component with an archive declares these two in its `env` if it can restore into a copy. The copy gets the assembly
    /// whose archive it reads, and the clients whose data it keeps, with commas between them, or ``allClients``.
    public static let sourceVariable = "TRIAL_FROM"
    public static let clientsVariable = "TRIAL_CLIENTS"
    public static let allClients = "*"
    /// The DNS server of a copy's containers. No network routes this address, and the isolation rules count
    /// each question as a refused call.
    public static let nameServer = "242.255.255.255"
    static let latchVariable = "GULP_TRIAL_WALLS"

    /// Returns the secret that every component of a copy has. No component can write its key, and the engine never does.
    ///
    /// An agent of release 0.4 has no network isolation for copies. It cannot read this secret, and so starts nothing.
    public static func latch(of copy: String) -> SecretReference {
        SecretReference(variable: latchVariable, source: .key, location: Keys.binding(copy, "_walls"))
    }
}

extension ForeignComponent {
    /// Returns the component that a copy gets in place of this one. The binding keeps its name, and so its variables.
    public func copied(in trial: TrialID) -> ForeignComponent {
        var copy = self
        copy.assembly = trial.name(ofCopyOf: assembly)
        return copy
    }

    /// Returns the name of the secret with a copy's password for this binding.
    ///
    /// It is not the binding's name, so an engine of release 0.4 finds no password, and makes no login in production.
    public func secretName(in trial: TrialID) -> String { "\(component).\(trial.name(ofCopyOf: assembly))" }
}

extension ComponentSpecification {
    /// Whether its copies reach the store. The store accepts any valid login, also one of production from a secret or a
    /// restored volume. So only a component that is written for copies gets there.
    package var reachesStoreInCopies: Bool { primary != nil && environment[TrialContract.sourceVariable] != nil }

    /// Whether it restores itself into a copy, and keeps only the named clients' data there.
    public var restoresIntoCopies: Bool { archive != nil && environment[TrialContract.sourceVariable] != nil }
}
