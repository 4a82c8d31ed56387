import LaunchRecords

/// One of a project's limits, with the part of it that is used.
struct Quota {
    private let unit: String
    private let limit: Int64?
    private let used: Int64

    /// A limit that is missing or negative allows everything.
    init(_ unit: String, limit: JSONTree?, used: JSONTree?) {
        self.unit = unit
        self.limit = limit?.integer
        self.used = max(used?.integer ?? 0, 0)
    }

    /// Returns a sentence if `count` times `each` is more than is free.
    func shortage(for count: Int, times each: Int64 = 1) -> String? {
        let needed = Int64(Int32(clamping: count)) * Int64(Int32(clamping: each))
        guard let limit, limit >= 0, needed > max(limit - used, 0) else { return nil }
        return "\(unit): \(needed) needed, \(used) of \(limit) used"
    }
}
