import LaunchRecords

/// The progress and the values of one instance of a host. Its runner keeps it in the store under a lease.
public struct HostRecord: Record {
    /// An attribute, an operation's output, or a fact of the platform.
    public struct Value: Record {
        public var text: String
        /// Higher than every version that the writer had seen, because both ends of a relationship may set a value.
        public var version = 0
        /// The text is the JSON of something other than a string.
        var isJSON: Bool?

        public init(_ text: String, isJSON: Bool = false) {
            self.text = text
            self.isJSON = isJSON ? true : nil
        }
    }

    /// The keys of the values that the platform sets.
    public enum Key {
        public static let address = "address"
        public static func port(_ name: String) -> String { "port \(name)" }
        public static func state(_ node: String) -> String { "state \(node)" }
        public static func id(_ node: String) -> String { "id \(node)" }
        public static func file(_ path: String) -> String { filePrefix + path }
        static let filePrefix = "file "
        /// Hides a value from templates. The runners go on reading the real one.
        static func override(_ key: String) -> String { "override " + key }
    }

    public var instance: InstanceID
    /// Distinguishes two placements of the same instance: the assignment's token, or a container's address.
    public var place: String
    public var launch: Int64
    public var values: [String: Value] = [:]
    /// The steps that it has passed; nil for a container, which appears only when it runs.
    var passed: Set<String>? = []
    /// The nodes that are about to stop, or have.
    var withdrawn: Set<String> = []
    /// The ids of the instances that it is linked to, by ``HostPlan/End/name``.
    var links: [String: [String]] = [:]
    public internal(set) var isReady = false
    /// The runner's attempt, if it takes part in workflows.
    public internal(set) var attempt: String?

    public init(instance: InstanceID, place: String, launch: Int64, address: String, ports: [String: Int]) {
        (self.instance, self.place, self.launch) = (instance, place, launch)
        values[Key.address] = Value(address)
        for (name, number) in ports { values[Key.port(name)] = Value("\(number)", isJSON: true) }
    }

    /// The last part of its key.
    public var id: String { "\(shortName)@\(place)" }

    var shortName: String { "\(instance.component).\(instance.index)" }

    var isContainer: Bool { passed == nil }

    func hasPassed(_ step: String) -> Bool { passed?.contains(step) ?? true }

    func hasStarted(_ node: String) -> Bool { isContainer || values[Key.state(node)]?.text == "started" }

    /// Reads a runner's record, or the bindings of one of these containers. Anything else gives no record.
    public static func read(_ json: [UInt8], launch: Int64, containers: [String]) -> [HostRecord] {
        if let record = try? HostRecord(json: json) { return record.launch == launch ? [record] : [] }
        return ((try? Endpoints(json: json))?.instances ?? []).filter { containers.contains($0.instance.component) }.map
        {
            var record = HostRecord(
                instance: $0.instance, place: $0.address, launch: launch, address: $0.host, ports: $0.ports)
            (record.passed, record.isReady) = (nil, true)
            return record
        }
    }
}

/// One record of the store, as a runner reads it.
public enum SharedRecord: Sendable {
    case host(HostRecord)
    case order(WorkflowOrder)
    case progress(WorkflowProgress)

    /// Reads any value of the prefixes that a runner follows. The agent passes values on without their keys.
    public static func read(_ json: [UInt8], launch: Int64, containers: [String]) -> [SharedRecord] {
        let hosts = HostRecord.read(json, launch: launch, containers: containers)
        if !hosts.isEmpty { return hosts.map(SharedRecord.host) }
        if let progress = try? WorkflowProgress(json: json) { return [.progress(progress)] }
        guard let order = try? WorkflowOrder(json: json), order.launch == launch else { return [] }
        return [.order(order)]
    }
}

/// The records of other hosts, in the order of their indexes.
struct Peers: Sendable {
    private let byHost: [String: [HostRecord]]

    init(_ records: [HostRecord]) {
        // A runner may outlive its agent. It stops counting when its replacement is ready.
        func token(_ record: HostRecord) -> Int64 { Int64(record.place) ?? 0 }
        let newest = Dictionary(records.filter(\.isReady).map { ($0.instance, token($0)) }, uniquingKeysWith: max)
        let current = records.filter { token($0) >= newest[$0.instance] ?? 0 }
        byHost = Dictionary(
            grouping: current.sorted { ($0.instance, $0.place) < ($1.instance, $1.place) }, by: \.instance.component)
    }

    func all(of host: String) -> [HostRecord] { byHost[host] ?? [] }

    /// Returns the instance whose values stand for its host. A ready one comes first, and then the one chosen before.
    func first(of host: String, preferring id: String? = nil) -> HostRecord? {
        let ready = all(of: host).filter(\.isReady)
        let candidates = ready.isEmpty ? all(of: host) : ready
        return candidates.first { $0.id == id } ?? candidates.first
    }
}
