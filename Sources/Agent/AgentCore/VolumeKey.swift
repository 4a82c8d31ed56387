import LaunchModel

/// Names a volume on this node. Each cluster has volumes of its own, even under the same names.
package struct VolumeKey: Hashable, Sendable {
    /// The cluster's id in a form that can name a directory.
    package let cluster: String
    package let id: VolumeRecord.ID

    package init(cluster: String, _ id: VolumeRecord.ID) {
        self.cluster = Self.directoryName(cluster)
        self.id = id
    }

    /// Returns a safe directory name for a cluster's id. Agents make ids of hexadecimal digits, but anybody may have written
    /// the one in the store, so an id with other characters than letters and digits is hex-encoded.
    static func directoryName(_ cluster: String) -> String {
        let isPlain = !cluster.isEmpty && cluster.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) }
        return isPlain ? cluster : "x" + cluster.utf8.map { String(256 + Int($0), radix: 16).dropFirst() }.joined()
    }
}
