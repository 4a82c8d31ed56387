/// Says where the agent copies the scheduled backups of the member in its process.
package struct StoreUpload: Hashable, Sendable {
    /// The folder in which the member writes them.
    package var directory: String
    /// `s3:URL`.
    package var bucket: String
    package var intervalSeconds: Int
    /// 0 keeps all.
    package var keptCount: Int

    package init(directory: String, bucket: String, intervalSeconds: Int, keptCount: Int) {
        self.directory = directory
        self.bucket = bucket
        self.intervalSeconds = intervalSeconds
        self.keptCount = keptCount
    }
}
