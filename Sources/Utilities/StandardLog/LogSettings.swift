/// The format of a program's log, and where it goes.
public struct LogSettings: Hashable, Sendable {
    /// The two formats of etcd's log.
    public enum Format: String, Sendable {
        /// One object a line.
        case json
        /// Time, level, caller and message between tabs, and then the other fields as an object.
        case console
    }

    /// A place that gets every line.
    public enum Output: Hashable, Sendable {
        case standardError
        case standardOutput
        /// Lines are appended to the file at this path, which need not be UTF-8.
        case file([UInt8])
    }

    /// When a log file is set aside for a new one, and how long the old files are kept.
    public struct Rotation: Hashable, Sendable {
        /// A file grows beyond this size only if its first line is longer.
        public var maxBytes = 100 << 20
        /// Older files are deleted; nil for no limit.
        public var maxAge: Duration?
        /// Only this many old files are kept; nil for no limit.
        public var maxOldFiles: Int?
        /// Whether the names of old files have the local time, and not UTC.
        public var usesLocalTime = false
        /// Whether old files are compressed with gzip.
        public var compresses = false

        /// Files of 100 MiB, which are all kept.
        public init() {}
    }

    /// The format of all outputs.
    public var format = Format.json
    /// At least one.
    public var outputs = [Output.standardError]
    /// The rotation of the files among the outputs; nil for none.
    public var rotation: Rotation?

    /// JSON on standard error.
    public init() {}
}

/// A log file cannot be opened.
public struct LogFileError: Error, CustomStringConvertible {
    /// The file's path.
    public let path: [UInt8]
    /// The system's words for the cause.
    public let reason: String

    public var description: String { "cannot open the log file \(String(decoding: path, as: UTF8.self)): \(reason)" }
}
