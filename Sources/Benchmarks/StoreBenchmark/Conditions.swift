import Foundation

/// The etcd and the machine of a run. Figures can be compared only if these are the same.
public struct Conditions: Codable, Sendable, CustomStringConvertible {
    /// The reference as it names itself, such as `etcd 3.5.16`.
    public var etcd: String
    /// The CPU's model.
    public var cpu: String
    public var processors = ProcessInfo.processInfo.activeProcessorCount

    init(_ programs: Programs) {
        let version = Self.value(of: "etcd Version", in: Self.versionText(of: programs.etcd))
        etcd = "etcd \(version ?? "of unknown version")"
        let cpuInfo = try? String(contentsOfFile: "/proc/cpuinfo", encoding: .utf8)
        cpu = Self.value(of: "model name", in: cpuInfo ?? "") ?? "unknown model"
    }

    public var description: String { "\(etcd); \(processors) CPUs (\(cpu))" }

    /// Returns the value of the first line of the form `name: value`.
    private static func value(of name: String, in text: String) -> String? {
        let line = text.split(separator: "\n").first { $0.hasPrefix(name) }
        return line?.split(separator: ":", maxSplits: 1).dropFirst().first?.trimmingCharacters(in: .whitespaces)
    }

    /// Returns nothing for a program that does not run. Its rows are then void, and say why.
    private static func versionText(of program: String) -> String {
        let process = Process()
        let output = Pipe()
        process.executableURL = URL(filePath: program)
        process.arguments = ["--version"]
        process.standardOutput = output
        process.standardError = FileHandle.nullDevice
        guard (try? process.run()) != nil else { return "" }
        defer { process.waitUntilExit() }
        return String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    }
}
