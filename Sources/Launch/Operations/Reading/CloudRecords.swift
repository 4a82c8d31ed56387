import CloudModel
import EtcdClient
import LaunchModel

/// The clouds, pools and machines of an ``Inventory``, by name. It never holds credentials.
package struct CloudRecords: Sendable {
    private static let prefixes = [
        CloudKeys.clouds, CloudKeys.pools, CloudKeys.statuses, CloudKeys.machines, CloudKeys.orders,
    ]
    package static let ranges: [KeyRange] = prefixes.map { .prefix($0) }

    package var clouds: [String: Cloud] = [:]
    package var pools: [String: Pool] = [:]
    package var statuses: [String: PoolStatus] = [:]
    package var machines: [String: PoolMachine] = [:]
    package var orders: [String: MachineOrder] = [:]

    /// Whether a key belongs to one of these records.
    package static func keeps(_ key: String) -> Bool { prefixes.contains(where: key.hasPrefix) }

    /// Applies a put, or a deletion for nil. It ignores other keys.
    mutating func apply(_ json: [UInt8]?, at key: String) throws(RecordError) {
        guard key.hasPrefix(CloudKeys.root) else { return }
        func set<Value: Record>(_ records: inout [String: Value], under prefix: String) throws(RecordError) {
            guard key.hasPrefix(prefix) else { return }
            let name = String(key.dropFirst(prefix.count))
            records[name] = nil
            if let json { records[name] = try Value(json: json) }
        }
        try set(&clouds, under: CloudKeys.clouds)
        try set(&pools, under: CloudKeys.pools)
        try set(&statuses, under: CloudKeys.statuses)
        try set(&machines, under: CloudKeys.machines)
        try set(&orders, under: CloudKeys.orders)
    }
}
