import LaunchModel

/// One measurement of a file system, and the rule by which it counts as full.
package struct DiskSpace: Sendable {
    package typealias Amount = (free: Int64, capacity: Int64)

    private let path: String
    private let bytes: Amount
    private let inodes: Amount

    /// The part of a disk that must stay free: a fraction of its capacity, capped by `bytes` and `inodes` for large disks.
    package struct Reserve: Sendable {
        package static let full = Reserve(divisor: 20, bytes: 1 << 30, inodes: 20_000)
        package static let filling = Reserve(divisor: 7, bytes: 10 << 30, inodes: 100_000)

        fileprivate let divisor, bytes, inodes: Int64
    }

    /// A capacity of 0 means that the file system has no such limit, as btrfs has none for inodes.
    package init(path: String, bytes: Amount, inodes: Amount) {
        self.path = path
        self.bytes = bytes
        self.inodes = inodes
    }

    /// Returns the disk that the node reports as full now. A full disk recovers only at 1.5 times its reserve, so the state
    /// does not flap. The result has no changing figure, so a disk that stays full causes no write to the store.
    package static func fullDisk(among disks: [DiskSpace], after last: FullDisk?, below reserve: Reserve = .full)
        -> FullDisk?
    {
        let full = disks.flatMap { disk in
            [false, true].compactMap { disk.shortage(ofInodes: $0, after: last, below: reserve) }
        }
        return full.first { $0 == last } ?? full.first
    }

    /// The figures, with the reserves that the disk is below.
    package var usage: NodeCheck.Disk {
        NodeCheck.Disk(
            path: path, freeBytes: bytes.free, capacityBytes: bytes.capacity,
            filling: Self.fullDisk(among: [self], after: nil, below: .filling),
            full: Self.fullDisk(among: [self], after: nil))
    }

    private func shortage(ofInodes: Bool, after last: FullDisk?, below rule: Reserve) -> FullDisk? {
        let amount = ofInodes ? inodes : bytes
        let reserve = min(amount.capacity / rule.divisor, ofInodes ? rule.inodes : rule.bytes)
        if let last, last.path == path, last.lacksInodes == ofInodes, amount.free < last.needed { return last }
        guard amount.free < reserve else { return nil }
        return FullDisk(path: path, lacksInodes: ofInodes, capacity: amount.capacity, needed: reserve + reserve / 2)
    }
}
