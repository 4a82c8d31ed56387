/// A key under ``Keys/root``, parsed into its kind and the names in it.
///
/// It remains for other packages, which got it with the library `EventStream`. A new case would break their switches.
/// Code of this package uses `StoreKey`.
@available(*, deprecated, message: "it knows only some of the keys; compare a key with those that Keys builds")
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
        switch StoreKey(key: key) {
        case .engineCandidate: self = .engineCandidate
        case .engineStatus: self = .engineStatus
        case .cluster: self = .cluster
        case .node(let node): self = .node(node)
        case .alive(let node): self = .alive(node: node)
        case .assignment(let node, let id): self = .assignment(node: node, id)
        case .deletion(let node, let id): self = .deletion(node: node, id)
        case .refusal(let node): self = .refusal(node: node)
        case .adoption(let node): self = .adoption(node: node)
        case .kept(let node, let id): self = .kept(node: node, id)
        case .report(let node, let id): self = .report(node: node, id)
        case .specification(let assembly): self = .specification(assembly: assembly)
        case .wanted(let assembly): self = .wanted(assembly: assembly)
        case .state(let assembly): self = .state(assembly: assembly)
        case .event(let assembly, let sequence): self = .event(assembly: assembly, sequence: sequence)
        case .revision(let assembly, let number): self = .revision(assembly: assembly, number: number)
        case .steering(let assembly): self = .steering(assembly: assembly)
        case .volume(let node, let id): self = .volume(node: node, id)
        case .drain(let node): self = .drain(node: node)
        case .request(let id): self = .request(id: id)
        default: return nil
        }
    }
}
