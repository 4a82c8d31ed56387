/// An admin's choices for the network of a secure cluster. Without this record both are off.
public struct NetworkSettings: Record {
    /// How far a feature of the network is switched on.
    public enum Mode: String, Codable, Sendable, CaseIterable {
        case off
        /// The nodes report what would go wrong, and change no traffic.
        case preview
        case on
    }

    /// WireGuard's UDP port on every node.
    public static let port = 2390
    /// The name of its interface.
    public static let interface = "gulp0"

    /// Whether the traffic between nodes goes through WireGuard.
    public var privateNetwork: Mode
    /// Whether organisations are kept from each other's ports.
    public var walls: Mode

    public init(privateNetwork: Mode = .off, walls: Mode = .off) {
        self.privateNetwork = privateNetwork
        self.walls = walls
    }
}

/// The number by which the packet filter knows an organisation. It follows from the name, so all nodes agree without a record.
public struct IsolationTag: RawRepresentable, Codable, Hashable, Comparable, Sendable {
    /// A container that no organisation has started, such as a step of a build.
    public static let stranger = IsolationTag(rawValue: 1)

    /// 0 stands for the platform itself.
    public let rawValue: UInt16

    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// Stored containers and other nodes depend on this function, so it must never change.
    public init(organisation: String) {
        rawValue = UInt16(organisation.stableHash % 65_534) + 2
    }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}

/// A node's report on its network.
public struct NetworkReport: Record {
    /// Connections that the isolation rules have cut in the last day, or would have.
    public struct Crossing: Record {
        public var caller, owner: IsolationTag
        /// nil for a port that no file declares, and for a container's own address.
        public var port: Int?

        public init(caller: IsolationTag, owner: IsolationTag, port: Int?) {
            self.caller = caller
            self.owner = owner
            self.port = port
        }
    }

    /// A list has at most this many entries.
    public static let longestList = 16

    /// The settings that are in force on the node.
    public var settings: NetworkSettings
    /// WireGuard's public key, once the tunnel has been up.
    public var key: String?
    /// Whether its connections to other nodes carry the caller's ``IsolationTag``; nil for false.
    public var sendsTags: Bool?
    /// Whether `wireguard-go` stands in for the kernel; nil for false.
    public var isInUserSpace: Bool?
    /// The live nodes with which it has no handshake; nil for none.
    public var silent: [String]?
    /// The reason why the tunnel does not work, with the fix.
    public var tunnelProblem: String?
    /// The same for the packet filter.
    public var filterProblem: String?
    public var crossings: [Crossing]?
    /// The containers that an earlier release has started, whose organisation the packet filter cannot tell.
    public var unmarked: [InstanceID]?

    public init(settings: NetworkSettings) { self.settings = settings }
}
