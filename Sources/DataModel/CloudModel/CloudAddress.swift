import LaunchRecords

/// A cluster's public address as its cloud describes it: an Elastic IP, or a floating IP.
package struct CloudAddress: Record {
    package var ip: String
    /// The id of the machine to which it leads.
    package var machineID: String?

    package init(ip: String, machineID: String? = nil) {
        self.ip = ip
        self.machineID = machineID
    }
}

/// The record of a cluster's public address. The creator writes it, and the engine keeps the address on a live ingress node.
package struct ClusterAddress: Record {
    package var cloud: String
    package var ip: String

    package init(cloud: String, ip: String) {
        self.cloud = cloud
        self.ip = ip
    }
}
