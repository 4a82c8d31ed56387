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

extension ComponentSpecification {
    /// The file's name of the first field that needs ``Feature/revisions``; nil if any agent can run the component.
    public var newerField: String? {
        let fields = [
            ("kind", kind != .process), ("health", health != nil), ("volumes", volumes != nil), ("files", files != nil),
            ("secrets", secrets != nil), ("ports", ports != nil), ("binds", binds != nil), ("names", hasNames == true),
        ]
        return fields.first { $0.1 }?.0
    }
}
