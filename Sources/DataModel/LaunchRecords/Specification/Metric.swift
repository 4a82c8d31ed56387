/// The figures that an agent measures for each instance. A component may report others, under other names.
public enum Metric: String, Sendable, CaseIterable {
    /// In cores.
    case cpu
    /// Resident bytes.
    case memory
    /// In bytes a second.
    case diskRead = "disk-read"
    case diskWrite = "disk-write"
    case networkIn = "network-in"
    case networkOut = "network-out"
    /// As in ``Report/restarts``.
    case restarts
    /// 1 while the instance counts as running, 0 while its health check fails, and absent while it starts.
    case healthy

    /// Whether the metric counts bytes, or bytes a second.
    public var isBytes: Bool { self != .cpu && self != .restarts && self != .healthy }

    /// Whether a metric can have this name: a letter, then up to 62 letters, digits and characters of `_-.:`.
    public static func isName(_ bytes: some Collection<UInt8>) -> Bool {
        func isLetter(_ byte: UInt8) -> Bool { UInt8(ascii: "a")...UInt8(ascii: "z") ~= byte | 0x20 }
        guard let first = bytes.first, isLetter(first), bytes.count <= 63 else { return false }
        return bytes.allSatisfy { isLetter($0) || "0123456789_-.:".utf8.contains($0) }
    }
}
