import Certificates
import MemberIdentity

/// The founders of a secure cluster, and the decisions that follow. A registration without a valid proof does not count.
///
/// A service can still show each machine another order. So only the first founder goes by this list; the others learn
/// theirs from it over TLS (docs/contributing/decisions/secure-clusters.md).
struct SecureRoster: Equatable {
    enum Step: Equatable {
        case register
        case wait
        /// This machine is the first founder, and all have registered.
        case makeAuthority
        /// Another machine has the authority, or is about to make it.
        case askForAdmission
    }

    /// In the order of their registration.
    private(set) var founders: [Founder] = []
    /// The number of registrations without a valid proof.
    private(set) var unproved = 0
    private let size: Int
    /// Whether the service says that the cluster has had a leader.
    private let isAnnounced: Bool

    /// - Parameter entries: in the order of their registration.
    init(entries: [Listing.Entry], isAnnounced: Bool, secret: SecretKey, token: String, size: Int) {
        self.size = size
        self.isAnnounced = isAnnounced
        for entry in entries where !isComplete {
            guard let founder = Registration(id: entry.id, value: entry.value).flatMap(Founder.init),
                founder.isProved(by: secret, token: token, size: size)
            else {
                unproved += 1
                continue
            }
            if !founders.contains(where: founder.collides) { founders.append(founder) }
        }
    }

    var seats: Int { founders.first?.voters ?? size }
    var isComplete: Bool { founders.count >= seats }

    func step(for own: Founder) throws(DiscoveryError) -> Step {
        if isAnnounced { return .askForAdmission }
        // A founder that restarts with another --max-voters keeps its place.
        if let seat = founders.firstIndex(where: { $0.member == own.member && $0.keyID == own.keyID }) {
            return !isComplete ? .wait : seat == 0 ? .makeAuthority : .askForAdmission
        }
        guard let rival = founders.first(where: own.collides) else { return isComplete ? .askForAdmission : .register }
        // A machine that collides with the first founder cannot ask for admission: only that founder admits others, so the
        // machine would be asking itself.
        guard !isComplete || rival == founders.first else { return .askForAdmission }
        let urls = rival.member.peerURLs.map(\.text).joined(separator: ",")
        throw DiscoveryError(
            "\(rival.member.name) has registered at \(urls), with another key or address than this machine has; give each "
                + "machine its own --name, peer URL and --data-dir. If that founder has moved or lost its data, "
                + DiscoveryError.newTokenAdvice)
    }
}
