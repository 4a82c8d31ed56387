import Foundation
import StoreSimulation

/// Looks for a shorter schedule of faults with which a seed still fails.
///
/// Every try is a process of its own, since a failure may be a violated precondition, which ends the process.
struct Shrink {
    let options: SimulationOptions
    /// The arguments that a replay needs beside the faults.
    let arguments: [String]

    /// Prints what it finds.
    func run() throws {
        guard let failure = try failure(nil) else { return }
        let symptom = Self.symptom(failure)
        let planned = FaultSchedule.planned(options)
        print("  shrinking \(planned.count) faults")
        let needed = try shrink(planned) { faults in
            try self.failure(faults.map(\.fault)).map(Self.symptom) == symptom
        }
        print("  \(needed.count) are enough:")
        for fault in needed { print("    \(fault.fault): \(fault.description)") }
        if let failure = try self.failure(needed.map(\.fault)) { print("  it then fails \(failure)") }
        print("  replay: simulate \((arguments + Self.only(needed.map(\.fault))).joined(separator: " "))")
    }

    private static func only(_ faults: [FaultReference]) -> [String] {
        ["--only", faults.isEmpty ? "none" : faults.map(\.description).joined(separator: ",")]
    }

    /// Returns a failure's text without its numbers, since another schedule has other members, terms and times.
    private static func symptom(_ failure: String) -> String {
        let beginning = failure.prefix { $0 != ";" }
        return beginning.split(separator: " ").filter { !$0.contains(where: \.isNumber) }.joined(separator: " ")
    }

    /// - Parameter faults: nil for all.
    private func failure(_ faults: [FaultReference]?) throws -> String? {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        process.arguments = arguments + ["--json"] + (faults.map(Self.only) ?? [])
        let (output, errors) = (Pipe(), Pipe())
        process.standardOutput = output
        process.standardError = errors
        var environment = ProcessInfo.processInfo.environment
        environment["SWIFT_BACKTRACE"] = "enable=no"
        process.environment = environment
        try process.run()
        let text = output.fileHandleForReading.readDataToEndOfFile()
        let complaint = errors.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        if process.terminationReason == .uncaughtSignal {
            return "with a trap: \(String(decoding: complaint, as: UTF8.self).split(separator: "\n").first ?? "")"
        }
        struct Report: Decodable { var failure: String? }
        guard let line = text.split(separator: UInt8(ascii: "\n")).first else { return nil }
        return try JSONDecoder().decode(Report.self, from: line).failure
    }
}
