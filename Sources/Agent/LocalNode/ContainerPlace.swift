/// Where a running container is found on its node.
package struct ContainerPlace: Sendable {
    package enum State: Sendable {
        case notStarted, ended
        /// It has ended, because the engine would not start it.
        case refused
        case running(ContainerPlace)
    }

    /// Its first process; nil if the engine has another namespace of pids.
    package var pid: Int32?
    /// Its address on the engine's bridge; nil on the node's network.
    package var address: String?

    package init(pid: Int32?, address: String?) {
        self.pid = pid
        self.address = address
    }
}
