import Foundation
import Logging

/// A line of the log, with etcd's field names.
struct LogLine {
    var level: Logger.Level
    /// Where in the program it comes from: `Server/Member.swift:42`.
    var caller: String
    var message: String
    var metadata: Logger.Metadata

    /// With the present time, and a newline at its end.
    func text(as format: LogSettings.Format) -> String {
        let fields = metadata.sorted { $0.key < $1.key }.map { (quoted($0.key), quoted("\($0.value)")) }
        switch format {
        case .json:
            let head = #"{"level":"\#(levelName)","ts":"\#(timestamp)","caller":"\#(caller)","msg":\#(quoted(message))"#
            return head + fields.map { ",\($0):\($1)" }.joined() + "}\n"
        case .console:
            // A message may quote a client, who must not be able to start a line of its own.
            let hasControls = message.unicodeScalars.contains { $0.value < 0x20 }
            var columns = [timestamp, levelName, caller, hasControls ? quoted(message) : message]
            if !fields.isEmpty { columns.append("{" + fields.map { "\($0): \($1)" }.joined(separator: ", ") + "}") }
            return columns.joined(separator: "\t") + "\n"
        }
    }

    private var levelName: String {
        switch level {
        case .trace, .debug: "debug"
        case .info, .notice: "info"
        case .warning: "warn"
        case .error: "error"
        case .critical: "fatal"
        }
    }

    private var timestamp: String {
        Date.now.formatted(
            .iso8601.year().month().day().time(includingFractionalSeconds: true).timeZone(separator: .omitted))
    }

    private func quoted(_ text: String) -> String {
        var out = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": out += "\\\""
            case "\\": out += "\\\\"
            case "\n": out += "\\n"
            case _ where scalar.value < 0x20:
                let digits = String(scalar.value, radix: 16)
                out += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            default: out.unicodeScalars.append(scalar)
            }
        }
        return out + "\""
    }
}
