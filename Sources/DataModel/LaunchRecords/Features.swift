/// Something that not every agent can do. A node's record lists its own.
public enum Feature: String, Sendable, CaseIterable {
    /// The agent knows revisions, health checks, volumes, files, secrets, ports, bindings and feedback. Agents of the
    /// first release drop these fields without a word.
    case revisions
    /// The agent has a container engine.
    case containers
}

extension NodeRecord {
    public func has(_ feature: Feature) -> Bool { features?.contains(feature.rawValue) ?? false }
}
