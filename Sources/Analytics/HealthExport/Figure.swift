import Feedback
import LaunchModel

/// A value of a metric, with the words that Prometheus, Ganglia and OTLP want for it.
package struct Figure: Sendable {
    /// The raw value is Ganglia's spelling.
    package enum Unit: String, Sendable {
        case plain = ""
        case cores, bytes
        case bytesPerSecond = "bytes/sec"
    }

    package let name: String
    package let value: Double
    /// nil for a metric that a component has reported.
    package let meaning: (unit: Unit, help: String)?

    private static let meanings: [String: (unit: Unit, help: String)] = [
        "cpu": (.cores, "CPU in use."),
        "memory": (.bytes, "Memory in use."),
        "disk-read": (.bytesPerSecond, "Reads from disks."),
        "disk-write": (.bytesPerSecond, "Writes to disks."),
        "network-in": (.bytesPerSecond, "Traffic received."),
        "network-out": (.bytesPerSecond, "Traffic sent."),
        "restarts": (.plain, "Restarts since the instance was placed, updated or started."),
        "healthy": (.plain, "1 while the instance runs, 0 while its health check fails."),
        "memory-free": (.bytes, "Memory that is available."),
        "disk-free": (.bytes, "Free disk space for the data of components."),
        "disk-used": (.bytes, "Used space of the disk with the data of components."),
        "instances": (.plain, "Instances that are up."),
        "capacity-cpu": (.cores, "CPU that components may reserve."),
        "capacity-memory": (.bytes, "Memory that components may reserve."),
    ]

    /// Returns the sound figures in the order of their names.
    package static func list(_ metrics: [String: Double], isOfNode: Bool) -> [Figure] {
        metrics.sorted { $0.key < $1.key }.compactMap { name, value in
            guard Metric.isName(name.utf8), Sample.soundValues ~= value else { return nil }
            // A component may report a name that only nodes use, and mean something else.
            return Figure(
                name: name, value: value, meaning: isOfNode || Metric(rawValue: name) != nil ? meanings[name] : nil)
        }
    }

    /// The name of a measured metric as both systems spell their own.
    package var snakeName: String { String(name.map { $0 == "-" ? "_" : $0 }) }

    var valueText: String { Int64(exactly: value).map { "\($0)" } ?? "\(value)" }
}
