import Replica

/// The result of comparing the members' hashes of one revision.
enum HashVerdict: Equatable {
    /// A quorum of the voters has this hash. The members that differ from it, if any, are sorted by id.
    case agreed(StateHash, differing: [MemberID])
    /// Members differ, and no quorum agrees. Nobody can be blamed.
    case split
    /// No members differ, but too few hashes are comparable to form a quorum.
    case inconclusive

    /// Hashes that were made under different compactions cover different rows, so they neither agree nor differ.
    /// Learners are judged, but do not count towards the quorum. The leader's hash counts like any other.
    /// - Parameter voters: all voters, also those that gave no hash.
    init(of hashes: [MemberID: StateHash], voters: [MemberID]) {
        func differ(_ a: StateHash, _ b: StateHash) -> Bool {
            a.compactedRevision == b.compactedRevision && a.checksum != b.checksum
        }
        let votes = voters.compactMap { hashes[$0] }
        if let agreed = votes.first(where: { vote in votes.count { $0 == vote } > voters.count / 2 }) {
            let differing = hashes.filter { differ($0.value, agreed) }.keys.sorted { $0.rawValue < $1.rawValue }
            self = .agreed(agreed, differing: differing)
        } else {
            let isSplit = hashes.values.contains { hash in hashes.values.contains { differ($0, hash) } }
            self = isSplit ? .split : .inconclusive
        }
    }
}
