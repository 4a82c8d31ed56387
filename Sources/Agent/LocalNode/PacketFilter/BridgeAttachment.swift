import LaunchModel

/// The place of a container with names on its node's network. It stays through the instance's restarts.
package struct BridgeAttachment: Record {
    /// The fourth and fifth byte of its MAC address, by which the packet filter knows the instance as a caller.
    package var number: UInt16
    /// Its address in the node's subnet; nil on the engine's own bridge, which other nodes cannot reach.
    package var address: IPAddress?

    package init(number: UInt16, address: IPAddress?) {
        self.number = number
        self.address = address
    }
}
