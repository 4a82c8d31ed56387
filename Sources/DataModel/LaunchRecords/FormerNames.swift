// The names that these types had in release 0.5. Programs that use the library keep building.

@available(*, deprecated, renamed: "IngressCertificate")
public typealias DoorCertificate = IngressCertificate

@available(*, deprecated, renamed: "IngressChallenge")
public typealias DoorChallenge = IngressChallenge

@available(*, deprecated, renamed: "IngressStatus")
public typealias DoorStatus = IngressStatus

@available(*, deprecated, renamed: "TrialObservation")
public typealias TrialSighting = TrialObservation

@available(*, deprecated, renamed: "IsolationTag")
public typealias WallTag = IsolationTag
