import MemberIdentity
import Replica
import Storage
import Transport

/// Decides by its peers' answers whether a founder without data may begin. It does no I/O.
///
/// A cluster that is founded again with the same list and token has the ids of the old one, so no handshake keeps the
/// two apart. docs/contributing/decisions/membership.md explains the rules.
struct FoundingRules {
    /// A peer's answer. A founder that waits for the others to lose their data reports no members.
    struct Answer {
        var respondent: MemberID
        var report: ClusterReport
    }

    enum Step {
        case begin
        case refuse(MemberError)
        /// These members still run in the old cluster, or have not shown that their data is gone.
        case wait(for: [String])
    }

    var founder: Enrolment
    var name: String
    /// Whether the cluster is known to have run before with this founder's id.
    var hasRunBefore: Bool

    private var id: MemberID { founder.identity.memberID }
    private var alreadyBootstrapped: Step { .refuse(.alreadyBootstrapped(member: id.hexText, name: name)) }

    mutating func nextStep(after answers: [Answer]) -> Step {
        let own = answers.filter { $0.report.clusterID == founder.identity.clusterID }
        let running = own.filter { !$0.report.members.isEmpty }
        guard running.allSatisfy({ $0.report.members.contains { $0.id == id } }) else {
            return .refuse(.founderRemoved(name: name))
        }
        let old = running.filter { knowsAsStarted($0.report) }
        if !old.isEmpty || running.count < own.count { hasRunBefore = true }
        if let members = old.first?.report.members {
            let answering = members.filter { member in old.contains { $0.respondent == member.id } }
            // The old cluster still works, so the likelier cause is a lost disk.
            if 2 * answering.count(where: { !$0.isLearner }) > members.count(where: { !$0.isLearner }) {
                return alreadyBootstrapped
            }
            return .wait(for: answering.map(\.name))
        }
        if hasRunBefore {
            let silent = founder.members.filter { other in other.id != id && !own.contains { $0.respondent == other.id }
            }
            return silent.isEmpty ? .begin : .wait(for: silent.map(\.name))
        }
        return own.isEmpty ? step(beside: answers.map(\.report).filter { !$0.members.isEmpty }) : .begin
    }

    private func knowsAsStarted(_ report: ClusterReport) -> Bool {
        report.members.contains { $0.id == id && $0.hasStarted }
    }

    /// A former member of another cluster may found its successor, which has other ids. Any other founder that meets
    /// only strangers has a mistake in its settings.
    private func step(beside foreign: [ClusterReport]) -> Step {
        if foreign.contains(where: knowsAsStarted) { return alreadyBootstrapped }
        let urls = founder.members.first { $0.id == id }?.peerURLs ?? []
        let wasMember = foreign.flatMap(\.members).contains { member in
            member.hasStarted && (member.name == name || member.peerURLs.contains(where: urls.contains))
        }
        guard let other = foreign.first, !wasMember else { return .begin }
        return .refuse(
            .foreignPeers(
                cluster: ClusterID(other.clusterID).description,
                configured: ClusterID(founder.identity.clusterID).description))
    }
}
