import ClusterBuilding
import Foundation
import LaunchModel
import Operations
import Waiting

/// The checkup at the end of `clusters create` and `nodes add`. It asks a voter by SSH, because the ingress nodes may be closed.
struct ReadinessCheck {
    /// New nodes need a moment for their tunnels and their first probes.
    private static let patience = Duration.seconds(45)

    let desk: ClusterCommandContext
    /// The nodes that are new; nil for all.
    var nodes: [String]?
    /// The ingress nodes' addresses that the caller has tried itself.
    var triedAddresses: Set<String> = []

    /// Never fails, because the cluster exists either way. The facts are nil if the voter has given none.
    func run(asking voter: RemoteShell) async -> (checkup: Checkup, facts: CheckupFacts?) {
        desk.tell("letting the machines check themselves, as megam doctor does")
        var latest: CheckupFacts?
        var view = OutsideView(askedAt: .now, answeredAt: .now, skipped: triedAddresses)
        var failure: (any Error)?
        do {
            try await poll(every: .seconds(3), atMost: Self.patience) {
                let askedAt = Timestamp.now
                let json = try await voter.facts()
                let facts = try JSONDecoder().decode(CheckupFacts.self, from: Data(json.utf8))
                view.askedAt = askedAt
                view.answeredAt = .now
                latest = facts
                return facts.isSettled(on: nodes)
            }
        } catch {
            failure = error
        }
        guard let facts = latest else { return (Checkup(unasked: failure), nil) }
        await view.look(at: facts, isLocal: false, environment: desk.environment)
        return (CheckupRules(facts: facts, view: view).checkup, facts)
    }
}

extension Checkup {
    /// The checkup of a cluster that could not be asked, as one of release 0.4 cannot.
    init(unasked failure: (any Error)?) {
        var finding = Finding(.unknown, .node, "the machines could not be checked", fix: "run megam doctor")
        finding.detail = failure.map { "\($0)".printable(limit: 200) }
        self.init([finding])
    }

    /// Completes a sentence that begins with a cluster's or a server's name.
    var readiness: String {
        switch servers {
        case .ok: "is ready"
        case .failed: "is installed, but fails its checks"
        case .warning, .todo, .unknown: "is installed, but not all of its checks could be made"
        }
    }
}

extension CheckupFacts {
    /// Whether waiting would change nothing. A port that the owner has closed stays closed.
    func isSettled(on names: [String]?) -> Bool {
        guard let check, hasEngine == true else { return false }
        return check.nodes.allSatisfy { node in
            let isMeant = names?.contains(node.name) ?? true
            let isFailing = node.ways.contains { result in
                let concerns = isMeant || names?.contains(result.cause?.node ?? "") == true
                return concerns && result.state == .broken && result.way.hop != .entrance
            }
            let isLate = node.gap == .down || node.gap == .noAnswer || node.container?.outcome == .unfinished
            return !isFailing && !(isMeant && isLate)
        }
    }
}
