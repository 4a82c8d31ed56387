import ArgumentParser
import Foundation
import HostPort
import LaunchModel
import Operations

/// # Doctor: a cluster's checks, and the view from the user's computer
///
/// ```
///   the gateway, the store, or a voter by SSH ──▶ CheckupFacts ──┬──▶ CheckupRules ──▶ Checkup ──▶ a table, JSON, a report
///   this computer's resolver and connections ──▶ OutsideView ────┘
/// ```
///
/// `CheckupRules` decides without I/O. `ReadinessCheck` does the same for `clusters create` and `nodes add`.
/// docs/contributing/decisions/monitoring.md has the reasons.
struct DoctorCommand: StoreCommand {
    /// The file of `--save`. It has only chosen fields, so a new field of a record cannot bring a secret into it.
    private struct SavedReport: Encodable {
        var time = Timestamp.now
        var version = MegamCommands.version
        var nodeVersions: [String: String] = [:]
        var checkup: Checkup
    }

    static let configuration = command(
        "doctor", "Test the nodes, DNS, ports, certificates, clocks, disks and the bucket now. A failure exits with 1.")

    @Option(help: ArgumentHelp("Also write a report without secrets to this file.", valueName: "file"))
    var save: String?
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let askedAt = Timestamp.now
        let facts = try await CheckupFacts(askingIn: session)
        var view = OutsideView(askedAt: askedAt, answeredAt: .now)
        let gatewayHost = session.gateway.flatMap { URL(string: $0.address.description)?.host }
        let isLocal = session.isStoreLocal || gatewayHost.map { HostAndPort.isLoopback($0) } == true
        await view.look(at: facts, isLocal: isLocal, environment: session.environment)
        let checkup = CheckupRules(facts: facts, view: view).checkup
        // A reader that closes the output must not change the exit code, or cost the report.
        session.tell { try session.print(checkup) { checkup.table } }
        if let save { try write(checkup, facts, to: save) }
        let failures = checkup.count(.failed)
        guard failures == 0 else { throw CommandFailure(.failed, "\(Words.count(failures, "check")) failed") }
    }

    private func write(_ checkup: Checkup, _ facts: CheckupFacts, to path: String) throws {
        var report = SavedReport(checkup: checkup.withoutDetails)
        for node in facts.check?.nodes ?? [] { report.nodeVersions[node.name] = node.version }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes, .prettyPrinted]
        do { try (encoder.encode(report) + Data("\n".utf8)).write(to: URL(fileURLWithPath: path)) } catch {
            throw CommandFailure(.failed, "--save: \(path) cannot be written: \(error.localizedDescription)")
        }
    }
}
