import Feedback
import LaunchModel

/// The latest values that a run has reported, in the order of their first report.
struct Gauges: Sendable {
    typealias Entry = (name: String, value: Double, time: Int64)

    static let mostNames = 32
    static let mostLines = 64
    /// A value that is not sent again is forgotten, so that no policy goes by the last words of a hung component.
    static let lifeMilliseconds: Int64 = 60_000

    private(set) var entries: [Entry] = []

    /// Reads the lines `NAME VALUE` of one datagram. Returns false if it has dropped a line.
    mutating func read(_ datagram: ArraySlice<UInt8>, at now: Int64) -> Bool {
        let lines = datagram.split(separator: UInt8(ascii: "\n"), maxSplits: Self.mostLines)
        return lines.prefix(Self.mostLines).count { read(line: $0, at: now) } == lines.count
    }

    private mutating func read(line: ArraySlice<UInt8>, at now: Int64) -> Bool {
        let words = line.split { $0 <= UInt8(ascii: " ") }
        guard words.count == 2, Metric.isName(words[0]), let value = Double(String(decoding: words[1], as: UTF8.self)),
            Sample.soundValues ~= value
        else { return words.isEmpty }
        let name = String(decoding: words[0], as: UTF8.self)
        if let index = entries.firstIndex(where: { $0.name == name }) {
            (entries[index].value, entries[index].time) = (value, now)
        } else {
            guard entries.count < Self.mostNames, Metric(rawValue: name) == nil else { return false }
            entries.append((name, value, now))
        }
        return true
    }

    mutating func expire(at now: Int64) { entries.removeAll { now - $0.time > Self.lifeMilliseconds } }
}
