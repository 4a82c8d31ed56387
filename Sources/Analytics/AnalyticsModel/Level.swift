/// The severity that a logger gave to a line.
public enum Level: String, Codable, Sendable, CaseIterable {
    case debug, info, warn, error, fatal

    /// From 1 for `debug` to 5 for `fatal`. The archive stores this number.
    public var rank: Int {
        switch self {
        case .debug: 1
        case .info: 2
        case .warn: 3
        case .error: 4
        case .fatal: 5
        }
    }
}
