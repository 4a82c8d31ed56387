import Foundation
import StandardLog

extension LogSettings {
    static let flags: [Flag] = [
        Flag("log-level", .text, "info", "What is logged: debug, info, warn, error, panic or fatal."),
        Flag("log-format", .text, "json", "'json', or 'console' for columns."),
        Flag("log-outputs", .path, "default", "Where the log goes: stderr, stdout or files, separated by commas."),
        Flag("enable-log-rotation", .boolean, "false", "Rotate the one file of --log-outputs."),
        Flag(
            "log-rotation-config-json", .text,
            #"{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}"#,
            "The size of a log file in MiB, and the age in days and number of old files (0 for no limit)."),
    ]

    init(_ settings: inout Settings) throws(ConfigurationError) {
        self.init()
        if settings.optionalText("log-format") != nil { format = try settings.choice("log-format") }
        var named: [Output] = []
        for name in settings.list("log-outputs") {
            let output: Output =
                switch name {
                // Under systemd, standard error leads to the journal.
                case "default", "stderr", "/dev/stderr", "systemd/journal": .standardError
                case "stdout", "/dev/stdout": .standardOutput
                default: .file(SystemText.bytes(of: name))
                }
            if !named.contains(output) { named.append(output) }
        }
        if !named.isEmpty { outputs = named }
        guard settings.isOn("enable-log-rotation") else { return }
        guard outputs.count(where: { $0 != .standardError && $0 != .standardOutput }) == 1 else {
            throw ConfigurationError(
                "--log-outputs requires a single file path when \(settings.spelling("enable-log-rotation")) is set")
        }
        rotation = try Rotation(settings)
    }
}

extension LogSettings.Rotation {
    private struct Fields: Decodable {
        var maxsize: UInt32?
        var maxage: UInt32?
        var maxbackups: UInt32?
        var localtime: Bool?
        var compress: Bool?
    }

    fileprivate init(_ settings: Settings) throws(ConfigurationError) {
        // Go reads the names of JSON fields in any case, and no value here has letters that could suffer.
        let text = settings.text("log-rotation-config-json").lowercased()
        guard let fields = try? JSONDecoder().decode(Fields.self, from: Data(text.utf8)) else {
            throw ConfigurationError(
                "\(settings.spelling("log-rotation-config-json")): invalid log rotation config; write a JSON object "
                    + "with the whole numbers maxsize, maxage and maxbackups and the booleans localtime and compress")
        }
        self.init()
        if let megabytes = fields.maxsize, megabytes > 0 { maxBytes = Int(megabytes) << 20 }
        if let days = fields.maxage, days > 0 { maxAge = .seconds(Int(days) * 86_400) }
        if let count = fields.maxbackups, count > 0 { maxOldFiles = Int(count) }
        usesLocalTime = fields.localtime ?? false
        compresses = fields.compress ?? false
    }
}
