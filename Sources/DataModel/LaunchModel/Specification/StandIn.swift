/// A node holds one run of an instance. So while the only instance of a component is replaced on its node, a second
/// instance of the new version, its *stand-in*, serves in its place.
extension ComponentSpecification {
    /// Whether a stand-in may run beside one of its runs.
    public var allowsStandIn: Bool {
        guard isJob != true, schedule == nil, primary == nil, onDisconnect == .keep, requirements.machine == nil,
            // A program on the node's network may not heed a port other than its fixed one.
            fixedPorts.isEmpty || container?.network == .bridge, volumes?.allSatisfy(\.isShared) != false
        else { return false }
        return update?.order.map { $0 == .startFirst } ?? (routes != nil && !writesData)
    }

    /// The component of its stand-in, which has a free port for each fixed one.
    public var standIn: ComponentSpecification {
        var standIn = self
        standIn.ports = ports?.map { port in
            var free = port
            (free.lowest, free.highest) = (nil, nil)
            if let number = port.number { (free.number, free.inside) = (nil, port.inside ?? number) }
            return free
        }
        return standIn
    }
}
