import Foundation

/// Why a voter has refused a ``TrustCall``, or why its answer is not accepted.
package enum TrustRefusal: Error, Hashable, Sendable, Codable {
    case notSecure
    /// The cluster is being founded, or this member lacks the newest keyring. Ask again.
    case notReady
    case notPermitted
    case badRequest(reason: String)
    case unreadableRecord(key: String)
    /// The secret is wrong, or the URL was rotated.
    case unknownURL
    case expiredURL(at: Date)
    case usedURL
    case otherMachinesURL(name: String)
    case nameTaken(name: String)
    case revoked
    /// The cluster has no record of the machine, and does not trust its certificate.
    case unknownMachine
    case notAssigned(instance: String)
    case unknownUser(name: String)
    case lastVoter(name: String)
    case rotationUnderWay
    /// The answer does not come from the cluster of the URL or of the machine's certificate.
    case wrongCluster
    /// The answer to a revoked machine's renewal. ``MachineTrust/renew(hosts:at:)`` checks it, and throws ``revoked``.
    case revokedWithProof(RevocationProof)

    /// Whether the same call can succeed later without anybody's help.
    package var isTransient: Bool { self == .notReady }
}

extension TrustRefusal: CustomStringConvertible {
    package var description: String {
        let current = "`gulpctl join-url` on a voter shows a valid one"
        return switch self {
        case .notSecure: "the cluster is open, and has no authority; `gulpctl secure` gives it one"
        case .notReady: "the cluster's authority is not ready yet; try again in a moment"
        case .notPermitted: "permission denied; run the command as root on a voter, or as a user with the role root"
        case .badRequest(let reason): reason
        case .unreadableRecord(let key): "the value of \(key) is damaged; put it back from a backup, or delete it"
        case .unknownURL: "the cluster does not know the URL's secret: it is wrong or was rotated; \(current)"
        case .expiredURL(let time): "the URL expired at \(time.ISO8601Format()); \(current)"
        case .usedURL: "the URL was for one machine, and another has used it; \(current)"
        case .otherMachinesURL(let name): "the URL admits only the machine \(name); \(current)"
        case .nameTaken(let name):
            "another machine was admitted as \(name); choose another --name, or free the name by `megam nodes forget \(name)`"
        case .revoked, .revokedWithProof:
            "this machine was revoked; to admit it again, give it a new data directory and a join URL"
        case .unknownMachine: "the cluster does not know this machine; join it again with a URL from `gulpctl join-url`"
        case .notAssigned(let instance): "\(instance) is not assigned to this machine"
        case .unknownUser(let name):
            "there is no user \(name); add it by `gulpctl user add \(name) --no-password`, and grant it a role"
        case .lastVoter(let name):
            "without \(name) the voters would have no quorum; demote it, or add another voter first"
        case .rotationUnderWay: "a rotation of the authority is under way; `gulpctl authority rotate` goes on with it"
        case .wrongCluster: "the server that answered has not proved that it belongs to the cluster"
        }
    }
}
