import Feedback
import Glibc
import LaunchModel

/// Measures the whole machine, and the space on the file system of the agent's data.
struct NodeMeter {
    private let dataDirectory: String
    private var counters: [Metric: Double] = [:]
    private var series = Series(instance: Sample.node, names: [])

    init(dataDirectory: String) { self.dataDirectory = dataDirectory }

    /// - Parameter seconds: the time since the last call.
    mutating func addSample(to change: inout Change, _ files: ProcFiles, seconds: Double) {
        let earlier = counters
        counters = Self.readCounters(files)
        var metrics: [String: Double] = [:]
        for (metric, count) in counters {
            let steps = metric.isBytes ? 1.0 : 1_000.0
            metrics[metric.rawValue] = earlier[metric].map { (max(0, count - $0) / seconds * steps).rounded() / steps }
        }
        // The file begins with MemTotal, MemFree and MemAvailable.
        let kibibytes = ProcFiles.numbers(in: files.read("/proc/meminfo"), most: 3)
        if kibibytes.count == 3 {
            metrics[Metric.memory.rawValue] = (kibibytes[0] - kibibytes[2]) * 1_024
            metrics["memory-free"] = kibibytes[2] * 1_024
        }
        var disk = statvfs()
        if statvfs(dataDirectory, &disk) == 0 {
            let blockBytes = Double(disk.f_frsize)
            metrics["disk-free"] = Double(disk.f_bavail) * blockBytes
            metrics["disk-used"] = max(0, Double(disk.f_blocks) - Double(disk.f_bfree)) * blockBytes
        }
        let sample = Sample(metrics)
        if series.names != sample.names { series = Series(instance: Sample.node, names: sample.names) }
        change.add(series, sample.values)
    }

    private static func readCounters(_ files: ProcFiles) -> [Metric: Double] {
        var counters: [Metric: Double] = [:]
        // The columns are user, nice, system, idle, iowait, irq and softirq.
        let ticks = ProcFiles.numbers(in: files.read("/proc/stat"), most: 7)
        if ticks.count == 7 { counters[.cpu] = (ticks.reduce(0, +) - ticks[3] - ticks[4]) / ProcFiles.ticksPerSecond }
        if let traffic = files.network(of: "self") {
            (counters[.networkIn], counters[.networkOut]) = (traffic.x, traffic.y)
        }
        for line in files.read("/proc/vmstat")?.split(separator: UInt8(ascii: "\n")) ?? []
        where line.starts(with: "pgpg".utf8) {
            let metric: Metric = line.starts(with: "pgpgin".utf8) ? .diskRead : .diskWrite
            counters[metric] = ProcFiles.numbers(in: line, most: 1).first.map { $0 * 1_024 }
        }
        return counters
    }
}
