import LaunchModel

/// An agent's claim to its node. It is saved beside the runs, so that it outlasts restarts and reboots.
package struct NodeClaim: Record {
    package var standing = Standing.sole
    /// The node that the claim is about.
    package var node: String?
    /// The node's address at the last registration from this directory; nil if there was none, or release 0.2 made it.
    package var address: String?

    package init(standing: Standing = .sole, node: String? = nil, address: String? = nil) {
        self.standing = standing
        self.node = node
        self.address = address
    }

    /// Whether the agent needs a person's word to take the node when it is free.
    ///
    /// A duplicate at a new address is a clone. Its volumes are stale, and it would lock the original out after every
    /// reboot. A duplicate at its own address is the original, whose node was taken while it was unreachable.
    ///
    /// - Parameter hasData: the directory has instances or volumes.
    package func needsAdoption(as node: String, at address: String, hasData: Bool) -> Bool {
        guard standing == .duplicate, self.node == node else { return false }
        return self.address.map { $0 != address } ?? hasData
    }
}
