import LaunchModel
import Operations

/// Waits while the pools make the machines that an assembly lacks.
///
/// A cloud's refusal changes no record of the assembly, so this asks `why` again and again.
struct MachineWait {
    private static let pollInterval = Duration.seconds(1)

    private let session: Session
    private let name: String
    private var findings: [Explanation.Finding] = []

    init(_ name: String, in session: Session) async throws {
        self.session = session
        self.name = name
        try await ask()
    }

    /// Whether an instance will get no node without a person's help.
    var isHopeless: Bool { findings.contains { $0.topic == .notPlaced } }
    var isMachineComing: Bool { !isHopeless && findings.contains { $0.cause?.kind == .waitsForMachine } }
    /// The pools' reasons, to be put behind a sentence.
    var obstacles: String { findings.filter { $0.cause?.kind == .poolBlocked }.map { "; \($0.text)" }.joined() }

    /// Returns when no machine is coming any longer.
    mutating func run() async throws {
        var told = ""
        while isMachineComing {
            let news = (findings.first { $0.cause?.kind == .waitsForMachine }?.text ?? "") + obstacles
            if news != told { session.progress(printable("\(name): \(news)")) }
            told = news
            try await Task.sleep(for: Self.pollInterval)
            try await ask()
        }
    }

    /// Keeps the last answer through an outage, as the other waits do.
    private mutating func ask() async throws {
        do {
            findings = try await session.cluster.why(name, probesLoopback: false).findings
        } catch  where error.isNotFound {
            findings = []
        } catch  where !findings.isEmpty && CommandFailure(known: error)?.status == .storeUnreachable {}
    }
}
