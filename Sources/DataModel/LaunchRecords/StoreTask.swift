/// A command of `gulpctl` that an admin may have a voter run, without a shell there.
package enum StoreTask: String, Record, CaseIterable {
    case workerURL = "worker-url"
    /// A workers' URL that ends after ``briefSeconds``.
    case briefWorkerURL = "brief-worker-url"
    case voterURL = "voter-url"
    case briefVoterURL = "brief-voter-url"
    /// Sets the number of voters that the store's leader keeps.
    case threeVoters = "three-voters"
    case fiveVoters = "five-voters"
    case rotateAuthority = "rotate-authority"
    case rotateSealingKey = "rotate-sealing-key"
    /// Drops the history, gives the space back to the disk, and ends the alarm of a full store.
    case reclaim

    package struct Answer: Record {
        package var output: String
        /// The certificates of the cluster's authority afterwards, as PEM; nil in an open cluster.
        package var authority: String?

        package init(output: String) { self.output = output }
    }

    /// A pasted line stays in the shell's history, so its join URL ends soon.
    package static let briefSeconds: Int64 = 3_600

    /// The agent's method. It takes a task and gives an ``Answer``, both in JSON.
    package static let method = "/megam.Maintenance/Errand"
}
