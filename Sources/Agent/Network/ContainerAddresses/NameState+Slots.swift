import LaunchModel
import LocalNode

/// Gives containers their places on the node's network.
extension NameState {
    /// Whether a container of the node has an address in a subnet.
    var usesSubnet: Bool { members.values.contains { $0.seat?.address != nil } }

    /// Returns the bridge attachment for an instance's next run: its last one, as far as that still fits.
    ///
    /// New ones are random, so that a node with an old record hardly finds another container at an address.
    ///
    /// - Parameters:
    ///   - subnet: nil for the engine's own bridge. The attachment has no address either if the subnet is full.
    ///   - keepsAddress: false if the engine may still hold the last address for a container that is gone.
    func seat(
        for instance: InstanceID, in subnet: ContainerSubnet?, keepsAddress: Bool,
        using random: inout some RandomNumberGenerator
    ) -> BridgeAttachment {
        let last = members[instance]?.seat
        let seats = members.values.compactMap(\.seat)
        let numbers = Set(seats.map(\.number))
        let start = UInt16.random(in: .min ... .max, using: &random)
        let number = last?.number ?? (0...UInt16.max).lazy.map { start &+ $0 }.first { !numbers.contains($0) } ?? start
        guard let range = subnet?.containers else { return BridgeAttachment(number: number, address: nil) }
        if let last, keepsAddress, last.address.map(range.contains) == true { return last }
        let taken = Set(seats.compactMap(\.address))
        let free = (range.lowerBound.bits...range.upperBound.bits).map { IPAddress(bits: $0) }.filter {
            !taken.contains($0)
        }
        return BridgeAttachment(number: number, address: free.randomElement(using: &random))
    }
}
