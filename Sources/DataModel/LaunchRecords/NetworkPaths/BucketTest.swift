/// The result of a voter's attempt to read and write in the cluster's bucket.
package struct BucketTest: Record {
    /// Why the bucket cannot be used; nil if it can.
    package var failure: String?
    /// The number of the cluster's newest backup there; nil if it has none, or after a failure.
    package var newestBackup: Int?

    package init(failure: String? = nil, newestBackup: Int? = nil) {
        self.failure = failure
        self.newestBackup = newestBackup
    }
}
