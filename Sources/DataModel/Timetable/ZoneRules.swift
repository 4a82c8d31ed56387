import Foundation
import LaunchRecords

/// The offsets of a time zone from UTC, as a file of tzdata gives them (RFC 8536). All times are seconds.
///
/// Foundation's zones come from a copy of tzdata inside the toolchain, which no update of the machine reaches.
public struct ZoneRules: Sendable {
    public static let utc = ZoneRules()
    /// The folder of the machine's tzdata.
    public static let folder = "/usr/share/zoneinfo"

    private var firstOffset = 0
    private var changes: [(time: Int, offset: Int)] = []
    /// The rule for the time after the last listed change.
    private var yearly: YearlyRule?

    private init() {}

    /// Reads a zone from the machine's tzdata; nil if it has no such zone.
    @Sendable public static func installed(_ name: String) -> ZoneRules? {
        if name == "UTC" { return .utc }
        guard JobSchedule.isZoneName(name), let file = FileManager.default.contents(atPath: "\(folder)/\(name)")
        else { return nil }
        return ZoneRules(tzif: Array(file))
    }

    /// Parses a file of version 2 or later; nil for any other bytes.
    public init?(tzif bytes: [UInt8]) {
        func number(at start: Int, size: Int) -> Int {
            bytes[start + 1..<start + size].reduce(Int(Int8(bitPattern: bytes[start]))) { $0 << 8 | Int($1) }
        }
        func block(at start: Int, timeSize: Int) -> (changes: Int, types: Int, end: Int)? {
            guard start + 44 <= bytes.count, bytes[start...].starts(with: "TZif".utf8) else { return nil }
            let counts = (0..<6).map { number(at: start + 20 + 4 * $0, size: 4) }
            let sizes = [1, 1, timeSize + 4, timeSize + 1, 6, 1]
            let end = zip(counts, sizes).reduce(start + 44) { $0 + $1.0 * $1.1 }
            return counts.allSatisfy { $0 >= 0 } && end <= bytes.count ? (counts[3], counts[4], end) : nil
        }
        // The first block has times of 32 bits, for old readers.
        guard let start = block(at: 0, timeSize: 4)?.end, let block = block(at: start, timeSize: 8) else { return nil }
        let times = start + 44
        let types = times + 9 * block.changes
        let offsets = (0..<block.types).map { number(at: types + 6 * $0, size: 4) }
        guard let first = offsets.first, offsets.allSatisfy({ abs($0) < CivilDate.secondsOfDay }) else { return nil }
        firstOffset = first
        for index in 0..<block.changes {
            let type = Int(bytes[times + 8 * block.changes + index])
            guard type < offsets.count else { return nil }
            changes.append((number(at: times + 8 * index, size: 8), offsets[type]))
        }
        let footer = bytes[block.end...].split(separator: UInt8(ascii: "\n"))
        guard let line = footer.first else { return }
        guard let rule = YearlyRule(String(decoding: line, as: UTF8.self)) else { return nil }
        yearly = rule
    }

    /// Returns how far the zone's clocks are ahead of UTC at a time.
    func offset(at time: Int) -> Int {
        if let yearly, time >= changes.last?.time ?? .min { return yearly.offset(at: time) }
        return changes.last { $0.time <= time }?.offset ?? firstOffset
    }

    /// Returns the moment at which the offset changes, in a span whose ends have different offsets.
    func change(within span: ClosedRange<Int>) -> Int {
        var (early, late) = (span.lowerBound, span.upperBound)
        let old = offset(at: early)
        while late - early > 1 {
            let middle = early + (late - early) / 2
            if offset(at: middle) == old { early = middle } else { late = middle }
        }
        return late
    }
}
