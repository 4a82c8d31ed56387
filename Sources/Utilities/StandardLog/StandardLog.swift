import Glibc
import Logging
import Synchronization

/// The log of a program: one JSON object a line on standard error, with etcd's field names, so that tools for
/// etcd's log can read it. ``LogSettings`` chooses another format and other outputs.
///
/// Logging never fails a program and never holds it up: lines that cannot be written are lost and counted, and the log says
/// how many when there is space again.
public enum StandardLog {
    private static let current = Mutex((format: LogSettings.Format.json, outputs: [LogOutput.standardError]))

    static var format: LogSettings.Format { current.withLock { $0.format } }

    /// Opens the outputs, and uses them for all loggers. Call it once, before anything is logged.
    public static func configure(_ settings: LogSettings) throws(LogFileError) {
        var outputs: [LogOutput] = []
        for output in settings.outputs {
            switch output {
            case .standardError: outputs.append(.standardError)
            case .standardOutput: outputs.append(LogOutput(descriptor: STDOUT_FILENO))
            case .file(let path):
                let file = try LogFile(path: path, rotation: settings.rotation)
                outputs.append(LogOutput(descriptor: file.descriptor, file: file))
            }
        }
        current.withLock { $0 = (settings.format, outputs) }
    }

    fileprivate static func write(_ line: LogLine, except skipped: LogOutput? = nil) {
        let (format, outputs) = current.withLock { $0 }
        let text = Array(line.text(as: format).utf8)
        for output in outputs where output !== skipped { output.write(text) }
    }

    /// - Parameter label: the program's name; it is not written.
    public static func logger(label: String, level: Logger.Level) -> Logger {
        var logger = Logger(label: label) { _ in LineHandler() }
        logger.logLevel = level
        return logger
    }

    /// Writes a line of plain text to standard error, for the person who starts the program. Other outputs get it
    /// as an error.
    public static func print(_ text: String) { print(Array(text.utf8)) }

    /// The same for a text that names a path, which need not be UTF-8.
    public static func print(_ text: [UInt8]) {
        LogOutput.standardError.write(text + [UInt8(ascii: "\n")])
        let message = String(decoding: text, as: UTF8.self)
        write(
            LogLine(level: .error, caller: "\(#fileID):\(#line)", message: message, metadata: [:]),
            except: .standardError)
    }

    /// Waits until what was logged is written, for two seconds an output at most. `exit` does so by itself, `_exit` does not.
    public static func flush() {
        let others = current.withLock { $0.outputs }.filter { $0 !== LogOutput.standardError }
        for output in others + [.standardError] { output.flush(within: .seconds(2)) }
    }
}

private struct LineHandler: LogHandler {
    var logLevel: Logger.Level = .info
    var metadata: Logger.Metadata = [:]

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let all = metadata.merging(event.metadata ?? [:]) { _, new in new }
        let line = LogLine(
            level: event.level, caller: "\(event.file):\(event.line)", message: event.message.description, metadata: all
        )
        StandardLog.write(line)
    }
}
