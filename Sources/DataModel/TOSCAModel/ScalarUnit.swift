/// The kinds of numbers that have a unit, such as `10 GB`.
public enum ScalarUnit: String, CaseIterable, Sendable {
    case size = "scalar-unit.size"
    case time = "scalar-unit.time"
    case frequency = "scalar-unit.frequency"
    case bitrate = "scalar-unit.bitrate"

    /// The units, in bytes, seconds, hertz or bits a second.
    public var units: [(name: String, factor: Double)] {
        let prefixes: [(String, Double)] = [
            ("", 1), ("K", 1e3), ("Ki", 0x1p10), ("M", 1e6), ("Mi", 0x1p20), ("G", 1e9), ("Gi", 0x1p30), ("T", 1e12),
            ("Ti", 0x1p40),
        ]
        switch self {
        case .size: return prefixes.map { ($0 == "K" ? "kB" : "\($0)B", $1) }
        case .time: return [("d", 86400), ("h", 3600), ("m", 60), ("s", 1), ("ms", 1e-3), ("us", 1e-6), ("ns", 1e-9)]
        case .frequency: return [("Hz", 1), ("kHz", 1e3), ("MHz", 1e6), ("GHz", 1e9)]
        case .bitrate: return prefixes.map { ("\($0)bps", $1) } + prefixes.map { ("\($0)Bps", $1 * 8) }
        }
    }

    /// The amount in bytes, seconds, hertz or bits a second: finite and not negative, but maybe too large for an `Int`.
    /// It is nil if the text is not of this kind. Case matters only in bitrates, where `b` is a bit and `B` a byte.
    public func amount(of text: String) -> Double? {
        let unit = String(text.reversed().prefix(while: \.isLetter).reversed())
        var digits = text.dropLast(unit.count)
        while digits.last?.isWhitespace == true { digits.removeLast() }
        guard digits.allSatisfy("0123456789.eE+-".contains), let number = Double(digits), number >= 0,
            let known = units.first(where: {
                self == .bitrate ? $0.name == unit : $0.name.lowercased() == unit.lowercased()
            })
        else { return nil }
        let amount = number * known.factor
        return amount.isFinite ? amount : nil
    }
}
