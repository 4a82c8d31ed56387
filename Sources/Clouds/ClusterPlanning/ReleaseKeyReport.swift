import LaunchRecords

/// A cluster's word on its release key, read from the output of `megam upgrade -o json`.
package struct ReleaseKeyReport: Record {
    private var releaseKey: String?
    /// Nil from release 0.4, which keeps no key.
    private var checksSignatures: Bool?

    /// Returns the key that a new server's packages must have; nil if the cluster knows none or has forgotten it.
    ///
    /// - Parameter recorded: the key in the creator's record. It counts only if the cluster cannot keep one.
    package func key(replacing recorded: String?) -> String? {
        checksSignatures == true ? releaseKey : releaseKey ?? recorded
    }
}
