import LaunchRecords

/// The machines with which a cluster would begin.
package struct ClusterNeeds: Record {
    package var template: MachineTemplate
    package var machines: Int
    package var zones: [String]

    package init(template: MachineTemplate, machines: Int, zones: [String]) {
        self.template = template
        self.machines = machines
        self.zones = zones
    }
}

/// A cloud's answer to ``ClusterNeeds`` that it can meet, as far as it knows beforehand.
package struct ClusterOutlook: Record {
    /// The wanted zones that offer the size.
    package var zones: [String]
    /// Whether the cluster can have a public address that moves between its machines.
    package var hasMovableAddress = false
    /// The internet cannot reach the machines, so their creator needs a VPN or a jump host.
    package var isPrivate = false
    /// Sentences for the creator.
    package var warnings: [String] = []

    package init(zones: [String]) { self.zones = zones }
}

/// Says how a new cluster calls its cloud. It holds nothing secret.
package struct Delegation: Record {
    /// The cloud's settings inside the cluster.
    package var settings: [String: String]
    /// The role that the voters get in place of credentials. Nil: the cluster gets a copy of the creator's.
    package var role: String?
    /// Set if that copy needs a person's consent: which key it is, and how to avoid the copy.
    package var warning: String?

    package init(settings: [String: String], role: String? = nil, warning: String? = nil) {
        self.settings = settings
        self.role = role
        self.warning = warning
    }
}
