/// A group of calls that a program gets only if its answer to `check` names it.
enum Ability: String {
    case address, owners
    case doorPorts = "door-ports"
}

/// The abilities in the last answer to `check`. They expire, because the program may be replaced while an engine runs.
actor KnownAbilities {
    private var last: (names: [String], expiry: ContinuousClock.Instant)?

    /// Nil if the program must be asked.
    var names: [String]? { last.flatMap { $0.expiry > .now ? $0.names : nil } }

    func remember(_ names: [String]) { last = (names, .now + .seconds(600)) }
}
