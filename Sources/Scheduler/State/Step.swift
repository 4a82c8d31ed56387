import LaunchModel

/// A transaction that the planner wants. It succeeds only if the keys that it was decided on are unchanged.
///
/// Every step may be sent twice: each compares a key that it also writes, so that the second finds its compares failed.
/// Two steps about one assembly exclude each other, since both write its record and compare its revision.
public struct Step: Sendable, Hashable {
    /// The subject of a step. Each subject has at most one step in flight.
    public enum Subject: Sendable, Hashable, CustomStringConvertible {
        case status
        /// The requests that have ended.
        case requests
        case incidents
        case node(String)
        case assembly(String)
        case trial(TrialID)

        public var description: String {
            switch self {
            case .status: "engine"
            case .requests: "requests"
            case .incidents: "incidents"
            case .node(let name): "node \(name)"
            case .assembly(let name): name
            case .trial(let id): "trial \(id)"
            }
        }
    }

    /// A key's mod revision; 0: there is no such key.
    public struct Compare: Sendable, Hashable {
        public var key: String
        public var modRevision: Int64

        public init(key: String, modRevision: Int64) {
            self.key = key
            self.modRevision = modRevision
        }
    }

    public struct Put: Sendable, Hashable {
        public var key: String
        public var value: [UInt8]

        public init(key: String, value: [UInt8]) {
            self.key = key
            self.value = value
        }
    }

    /// The keys that one operation deletes.
    public enum Span: Sendable, Hashable {
        case key(String)
        /// An assembly's events with these sequence numbers.
        case events(String, Range<Int>)
        /// Everything under an assembly's prefix.
        case assembly(String)
        /// All keys of an assembly's components.
        case application(String)
        /// The endpoints of an assembly's components.
        case bindings(String)
    }

    public var subject: Subject
    public var compares: [Compare] = []
    public var puts: [Put] = []
    public var deletes: [Span] = []
    /// The capacity that the new assignments claim until it is known whether they were written. It includes assignments
    /// that are left for the assembly's next steps.
    public var reservations: [Reservation] = []

    /// The events among the puts.
    public var events: [AssemblyEvent] = []
    /// Describes a step that is about no assembly, for the log.
    public var announcement: Cause?

    public init(_ subject: Subject) { self.subject = subject }

    var deletesAssignments: Bool {
        deletes.contains { span in
            guard case .key(let key) = span, case .assignment = StoreKey(key) else { return false }
            return true
        }
    }

    /// The capacity that an instance would occupy on a node.
    public struct Reservation: Sendable, Hashable {
        public var node: String
        public var instance: InstanceID
        public var resources: Resources
        public var ports: [Int]
        /// The machine of its own that the instance counts against the quota.
        package var machine: LaunchModel.Reservation?

        package init(node: String, instance: InstanceID, resources: Resources, ports: [Int] = []) {
            self.node = node
            self.instance = instance
            self.resources = resources
            self.ports = ports
        }
    }

    /// The most operations, and compares, of one step. The stores' own limit is 128.
    public static let maximumOperations = 100
    /// The most bytes of values of one step with several changes. The stores' own limit is 1.5 MiB.
    package static let maximumBytes = 512 << 10
}
