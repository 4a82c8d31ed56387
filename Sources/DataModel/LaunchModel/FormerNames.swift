// The names that these types had in release 0.5. Programs that use the library keep building.

@available(*, deprecated, renamed: "GitObservation")
public typealias GitSighting = GitObservation
