import Foundation

/// The kernel's count of all CPUs' time, and of the part in which a virtual machine waited for its host.
struct MachineTicks {
    private var total = 0.0
    private var stolen = 0.0

    /// Reads the counts now. Both are zero if the kernel does not give them.
    init() {
        // The variable lets a test play a busy host.
        let path = ProcessInfo.processInfo.environment["BENCH_PROC_STAT"] ?? "/proc/stat"
        let text = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
        // Steal is the eighth number. The later ones are also part of the first two.
        let ticks = text.prefix { $0 != "\n" }.split(separator: " ").compactMap { Double($0) }.prefix(8)
        if ticks.count == 8 { (total, stolen) = (ticks.reduce(0, +), ticks[7]) }
    }

    func percentStolen(since earlier: MachineTicks) -> Double {
        total > earlier.total ? 100 * (stolen - earlier.stolen) / (total - earlier.total) : 0
    }
}
