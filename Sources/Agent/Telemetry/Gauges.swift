import Feedback
import LaunchModel

/// The latest values that a run has reported, in the order of their first report.
struct Gauges: Sendable {
    typealias Entry = (name: String, value: Double, time: Int64)
    private typealias Bytes = Slice<UnsafeBufferPointer<UInt8>>

    static let mostNames = 32
    static let mostLines = 64
    /// A value that is not sent again is forgotten, so that no policy acts on the last value of a hung component.
    static let lifeMilliseconds: Int64 = 60_000

    private(set) var entries: [Entry] = []
    /// Whether values or names have changed. The reader resets them.
    var hasNewValues = false
    var hasNewNames = false

    /// Reads the lines `NAME VALUE` of one datagram. Returns false if it has dropped a line.
    /// It allocates only for a new name, because thousands of datagrams may come each second.
    mutating func read(_ datagram: ArraySlice<UInt8>, at now: Int64) -> Bool {
        datagram.withUnsafeBufferPointer { bytes in
            var (rest, lines, isSound) = (bytes[...], 0, true)
            while let line = Self.cutPart(from: &rest, at: { $0 == UInt8(ascii: "\n") }) {
                lines += 1
                guard lines <= Self.mostLines else { return false }
                if !read(line: line, at: now) { isSound = false }
            }
            return isSound
        }
    }

    private mutating func read(line: Bytes, at now: Int64) -> Bool {
        var rest = line
        func nextWord() -> Bytes? { Self.cutPart(from: &rest) { $0 <= UInt8(ascii: " ") } }
        guard let word = nextWord() else { return true }
        guard let value = nextWord().flatMap(Self.number), Sample.soundValues ~= value, nextWord() == nil else {
            return false
        }
        if let index = entries.firstIndex(where: { $0.name.utf8.elementsEqual(word) }) {
            if entries[index].value != value { hasNewValues = true }
            (entries[index].value, entries[index].time) = (value, now)
        } else {
            let name = String(decoding: word, as: UTF8.self)
            guard entries.count < Self.mostNames, Metric.isName(word), Metric(rawValue: name) == nil else {
                return false
            }
            entries.append((name, value, now))
            hasNewNames = true
        }
        return true
    }

    /// Removes and returns the first bytes between separators.
    private static func cutPart(from rest: inout Bytes, at isSeparator: (UInt8) -> Bool) -> Bytes? {
        let part = rest.drop(while: isSeparator).prefix { !isSeparator($0) }
        rest = rest[part.endIndex...]
        return part.isEmpty ? nil : part
    }

    /// Parses a number, with a fast path for plain decimals. With up to 15 digits, the digits and the power of ten are both
    /// exact as `Double`s, so one division gives the same result as `Double.init`.
    private static func number(_ word: Bytes) -> Double? {
        var (digits, divisor, hasPoint) = (0.0, 1.0, false)
        for byte in word {
            if byte &- UInt8(ascii: "0") < 10, digits < 1e14, divisor < 1e22 {
                digits = digits * 10 + Double(byte &- UInt8(ascii: "0"))
                if hasPoint { divisor *= 10 }
            } else if byte == UInt8(ascii: "."), !hasPoint, word.count > 1 {
                hasPoint = true
            } else {
                return Double(String(decoding: word, as: UTF8.self))
            }
        }
        return digits / divisor
    }

    mutating func expire(at now: Int64) {
        let isOld = { (entry: Entry) in now - entry.time > Self.lifeMilliseconds }
        guard entries.contains(where: isOld) else { return }
        entries.removeAll(where: isOld)
        hasNewNames = true
    }
}
