import MemberIdentity
import Raft
import Transport

/// The checked content of a token, and the decisions that follow from it. Every gulpd that reads the same content names the same founders.
struct Roster: Equatable {
    enum Step: Equatable {
        case register
        case wait
        /// This gulpd is among the founders, and all of them have registered.
        case found
        /// The cluster is complete without this gulpd.
        case standBy
    }

    /// The number of founders that the cluster needs.
    let seats: Int
    /// In the order of their registration; at most `seats`.
    private(set) var founders: [Registration] = []
    private var others: [Registration] = []
    /// Empty until the cluster has had a leader.
    let announced: [MemberURL]

    /// - Parameters:
    ///   - entries: in the order of their registration.
    ///   - announcement: the value of ``Note/peers``.
    init(seats: Int, entries: [Listing.Entry], announcement: String?) throws(DiscoveryError) {
        self.seats = seats
        do { announced = try announcement.map(MemberURL.list) ?? [] } catch {
            throw .badService("\(Note.peers.path) is \(quoted(announcement ?? "")), not a list of URLs")
        }
        for entry in entries {
            guard let registration = Registration(id: entry.id, value: entry.value) else {
                if isComplete { continue }
                throw .badService("the registration \(quoted(entry.id)) is \(quoted(entry.value)), not ID and NAME=URL")
            }
            // Two machines of one name may register at the same moment. The second gets no voter's place, so the token stays
            // usable.
            if isComplete || founders.contains(where: registration.collides) {
                others.append(registration)
            } else {
                founders.append(registration)
            }
        }
    }

    var isComplete: Bool { founders.count >= seats }

    /// The members' addresses as far as the service knows. A former member's address may belong to another cluster by now.
    var currentPeerURLs: [MemberURL] { announced.isEmpty ? peerURLs : announced }

    /// The places to ask for the cluster, the likeliest first, each once.
    var peerURLs: [MemberURL] {
        var seen: Set<MemberURL> = []
        return (announced + (founders + others).flatMap(\.member.peerURLs)).filter { seen.insert($0).inserted }
    }

    /// Whether the cluster with these peer URLs may leave them at the token.
    /// - Parameter answering: the clusters that answer at ``currentPeerURLs``.
    func belongs(to cluster: ClusterID, at peerURLs: [String], token: String, answering: [ClusterID]) -> Bool {
        if currentPeerURLs.contains(where: { peerURLs.contains($0.text) }) { return true }
        guard answering.allSatisfy({ $0 == cluster }) else { return false }
        // Either all members have moved, or a restored cluster has taken the place of the token's.
        let ids = founders.map { MemberID(foundingMemberAt: $0.member.peerURLs, token: token) }
        if cluster == ClusterID(foundedBy: ids) { return true }
        return cluster.isRestored || !answering.isEmpty
    }

    func step(for own: Registration, token: String) throws(DiscoveryError) -> Step {
        let isSeated = founders.contains { $0.member == own.member }
        // A registration that was deleted after the founding frees no voter's place.
        if !announced.isEmpty, !(isComplete && founders.contains(own)) { return .standBy }
        if isComplete, !isSeated { return .standBy }
        for founder in founders
        where founder.id != MemberID(foundingMemberAt: founder.member.peerURLs, token: token).hexText {
            throw DiscoveryError(
                "the id \(founder.id) of \(founder.value) does not follow from this token: that member wrote it differently, "
                    + "or the service is faulty; give all founders the same discovery flag, letter for letter, "
                    + "and delete the registration \(founder.id) if its flag was the wrong one")
        }
        if isSeated { return isComplete ? .found : .wait }
        guard let rival = founders.first(where: own.collides) else { return .register }
        let (subject, flag) =
            rival.member.name == own.member.name ? ("name", "name") : ("peer URL", "initial-advertise-peer-urls")
        throw DiscoveryError(
            "duplicate \(subject): \(rival.value) has registered already; give each member its own --\(flag), "
                + "or delete the registration \(rival.id) if that member is gone")
    }

    /// Whether a founder without data may become a voter. If it has run before, it has forgotten its votes and must not.
    /// - Parameter report: the answer of a running member, if there was any.
    func isSlotUnused(of own: Registration, report: ClusterReport?) throws(DiscoveryError) -> Bool {
        if let known = report?.members.first(where: { $0.id.hexText == own.id }) { return !known.hasStarted }
        if announced.isEmpty { return true }
        guard report == nil else { return false }
        throw DiscoveryError(
            "the discovery token was already used: \(own.member.name) is a founder of its cluster but has no data, and no other "
                + "member answers; start them, or check --data-dir; \(DiscoveryError.newTokenAdvice)")
    }
}
