/// A key under ``Keys/root``, parsed into its kind and the names in it.
public enum ParsedKey: Hashable, Sendable {
    case engineCandidate
    case engineStatus
    case cluster
    case node(String)
    case alive(node: String)
    case assignment(node: String, InstanceID)
    case deletion(node: String, Deletion.Subject)
    case refusal(node: String)
    case adoption(node: String)
    case kept(node: String, KeptDirectory.ID)
    case report(node: String, InstanceID)
    case specification(assembly: String)
    case wanted(assembly: String)
    case state(assembly: String)
    case event(assembly: String, sequence: Int)
    case revision(assembly: String, number: Int)
    case steering(assembly: String)
    case volume(node: String, VolumeRecord.ID)
    case drain(node: String)
    case request(id: String)

    /// Parses a key; nil if it is not one of the platform's.
    public init?(key: [UInt8]) {
        guard let text = String(validating: key, as: UTF8.self) else { return nil }
        if text == Keys.cluster {
            self = .cluster
            return
        }
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count >= 4, parts[0].isEmpty, parts[1] == "megam" else { return nil }
        let rest = Array(parts[3...])
        switch (parts[2], rest.count) {
        case ("engine", 1) where rest[0] == "status": self = .engineStatus
        case ("engine", 2) where rest[0] == "leader": self = .engineCandidate
        case ("nodes", 1) where Names.complaint(aboutNode: rest[0]) == nil: self = .node(rest[0])
        case ("agents", 2) where rest[1] == "alive" && Names.complaint(aboutNode: rest[0]) == nil:
            self = .alive(node: rest[0])
        case ("agents", 3) where rest[1] == "assignments":
            guard let instance = InstanceID(rest[2]) else { return nil }
            self = .assignment(node: rest[0], instance)
        case ("agents", 3) where rest[1] == "deletions":
            guard let subject = Deletion.Subject(rest[2]) else { return nil }
            self = .deletion(node: rest[0], subject)
        case ("agents", 2) where rest[1] == "refusal": self = .refusal(node: rest[0])
        case ("agents", 2) where rest[1] == "adoption": self = .adoption(node: rest[0])
        case ("kept", 2):
            guard let directory = KeptDirectory.ID(rest[1]) else { return nil }
            self = .kept(node: rest[0], directory)
        case ("reports", 2):
            guard let instance = InstanceID(rest[1]) else { return nil }
            self = .report(node: rest[0], instance)
        case ("assemblies", 2) where rest[1] == "spec": self = .specification(assembly: rest[0])
        case ("assemblies", 2) where rest[1] == "wanted": self = .wanted(assembly: rest[0])
        case ("assemblies", 2) where rest[1] == "state": self = .state(assembly: rest[0])
        case ("assemblies", 3) where rest[1] == "events":
            guard let sequence = Int(rest[2]) else { return nil }
            self = .event(assembly: rest[0], sequence: sequence)
        case ("assemblies", 3) where rest[1] == "revisions":
            guard let number = Int(rest[2]), number > 0, String(number) == rest[2] else { return nil }
            self = .revision(assembly: rest[0], number: number)
        case ("assemblies", 2) where rest[1] == "steering": self = .steering(assembly: rest[0])
        case ("volumes", 2):
            guard let volume = VolumeRecord.ID(rest[1]) else { return nil }
            self = .volume(node: rest[0], volume)
        case ("drains", 1): self = .drain(node: rest[0])
        case ("requests", 1): self = .request(id: rest[0])
        default: return nil
        }
    }
}
