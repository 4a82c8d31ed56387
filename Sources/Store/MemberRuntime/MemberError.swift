import Replica
import Storage

/// Why a member does not start, or stops by itself. Each is a sentence for the operator.
public enum MemberError: Error, CustomStringConvertible, Sendable {
    case alreadyBootstrapped(member: String, name: String)
    case notAMember(name: String, peerURLs: [String])
    case nameTaken(name: String, member: String)
    case founderRemoved(name: String)
    case mixedClusters([String])
    /// Another process answers under this member's id.
    case runsElsewhere(member: String, peerURLs: [String])
    /// The others dial this member at an address where it is not.
    case misplaced(member: String, peerURLs: [String])
    case olderCopy(acknowledged: LogIndex, held: LogIndex)
    /// A comparison of hashes has shown that this member's data is corrupt.
    case quarantined(member: String)
    case nothingToForce(String)
    case noMembers(String)
    case notFounded(String)
    case foreignPeers(cluster: String, configured: String)
    case clusterUnreachable([String])
    case removed
    case snapshotNotInstalled(LogIndex)
    case listen(url: String, reason: String)

    public var description: String {
        switch self {
        case .alreadyBootstrapped(let member, let name):
            "member \(member) has already been bootstrapped: \(name) has voted before and its data directory is gone; "
                + "start it with that very directory, never with an older copy. If that is lost, "
                + "remove this member and add it again (gulpctl member remove, member add; see members.md). "
                + "To found the cluster again, give all members a new --initial-cluster-token"
        case .notAMember(let name, let urls):
            "member \(name) is not part of the running cluster: no member has its peer URLs; add it first "
                + "(gulpctl member add \(name) --peer-urls \(urls.joined(separator: ","))), or fix --initial-cluster"
        case .nameTaken(let name, let member):
            "member \(member) of the cluster is already called \(name); choose another --name, or remove that member"
        case .founderRemoved(let name):
            "the founding member \(name) was removed from the running cluster; add it again (gulpctl member add) and start it "
                + "with --initial-cluster-state existing"
        case .mixedClusters(let clusters):
            "the peers that --initial-cluster names belong to different clusters (\(clusters.joined(separator: ", "))); "
                + "list the members of one"
        case .runsElsewhere(let member, let urls):
            "member \(member) already runs at \(urls.joined(separator: ",")), so this data directory is a copy; "
                + "for a further member use gulpctl member add and name a new --data-dir"
        case .misplaced(let member, let urls):
            "the cluster expects member \(member) at \(urls.joined(separator: ",")), which does not lead here; if this "
                + "is its newest data, give --initial-advertise-peer-urls an address of this machine, or run gulpctl member "
                + "update \(member) --peer-urls URL. Never start a copy of a data directory"
        case .olderCopy(let acknowledged, let held):
            "this member has acknowledged entries up to \(acknowledged), but its log ends at \(held), so its data "
                + "directory is an older copy; \(StorageError.adviceAfterLoss)"
        case .quarantined(let member):
            "the data of member \(member) differs from that of a quorum, so it has the CORRUPT alarm and serves nothing; "
                + "unless self-repair rebuilds it, \(StorageError.adviceAfterLoss)"
        case .nothingToForce(let directory):
            "--force-new-cluster: the member in \(directory) was removed, or has not received the cluster's data; "
                + "use another member, or restore a snapshot"
        case .noMembers(let directory):
            "the state in \(directory) does not name the cluster's members; \(StorageError.adviceAfterLoss)"
        case .notFounded(let directory):
            "the member in \(directory) was interrupted while it was made, with other --initial-… settings than these; nothing was "
                + "stored in it yet: start it with those, or name another --data-dir"
        case .foreignPeers(let cluster, let configured):
            "the peers that --initial-cluster names belong to cluster \(cluster), not to \(configured), which it founds; "
                + "fix --initial-cluster and --initial-cluster-token. To replace that cluster, begin with one of its members"
        case .clusterUnreachable(let urls):
            "--initial-cluster-state is existing, but no member of the cluster answers at \(urls.joined(separator: ", ")); "
                + "check that it runs and that --initial-cluster names its peer URLs"
        case .removed:
            "this member was removed from the cluster; leave it stopped, or run gulpctl member add and start it again"
        case .snapshotNotInstalled(let index):
            "the snapshot at index \(index.rawValue) could not be installed; the reason is logged before this line"
        case .listen(let url, let reason):
            "cannot listen on \(url): \(reason); choose an address that this machine has and that no other program uses"
        }
    }
}
