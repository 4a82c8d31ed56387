/// The claim of some instances to a machine of their own. It is written `ASSEMBLY.MACHINE.INDEX`.
///
/// The instances of one index share the machine if their components have the same ``Requirements/machine``. The
/// machine's node has the claim as a label, and takes no other instance.
public struct Reservation: Hashable, Sendable, Comparable, Codable, CustomStringConvertible {
    /// The label of a reserved node.
    public static let label = "megam.reserved-for"

    /// An instance's id, with the machine's name in place of the component's.
    private let id: InstanceID

    package init(assembly: String, machine: String, index: Int) {
        id = InstanceID(assembly: assembly, component: machine, index: index)
    }

    /// Reads the value of the label.
    public init?(_ text: String) {
        guard let id = InstanceID(text) else { return nil }
        self.id = id
    }

    public init(from decoder: any Decoder) throws { id = try InstanceID(from: decoder) }
    public func encode(to encoder: any Encoder) throws { try id.encode(to: encoder) }

    public var assembly: String { id.assembly }
    public var description: String { id.description }

    public static func < (a: Self, b: Self) -> Bool { a.id < b.id }
}

extension NodeRecord {
    /// The label that names the pool of a machine that the engine has made.
    public static let poolLabel = "megam.pool"

    /// The instances that alone may use this node; nil for a shared node.
    public var reservation: Reservation? { labels[Reservation.label].flatMap(Reservation.init) }
}
