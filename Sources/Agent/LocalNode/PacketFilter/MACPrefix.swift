import LaunchModel

/// The first half of a container's MAC address, by which the packet filter knows it from its first packet on.
package struct MACPrefix: Hashable, Codable, Sendable, CustomStringConvertible {
    /// A container that may call the cloud's metadata addresses.
    package static let metadata = MACPrefix(bits: 0x06_676D)
    /// The builder of an organisation's previews.
    package static let previewBuilds = MACPrefix(bits: 0x06_6770)

    private static let ofOrganisations: UInt32 = 0x0A
    private static let ofTrials: UInt32 = 0x0E

    private let bits: UInt32

    private init(bits: UInt32) { self.bits = bits }

    package init(_ tag: IsolationTag) { bits = Self.ofOrganisations << 16 | UInt32(tag.rawValue) }

    package init(trial: TrialID) { bits = Self.ofTrials << 16 | UInt32(trial.tag) }

    /// Takes the start of an address such as `0a:12:34:00:00:01`; nil for any other text.
    package init?(of address: String) {
        let bytes = address.split(separator: ":").compactMap { UInt8($0, radix: 16) }
        guard bytes.count == 6 else { return nil }
        bits = bytes.prefix(3).reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// nil unless it is an organisation's.
    package var tag: IsolationTag? {
        bits >> 16 == Self.ofOrganisations ? IsolationTag(rawValue: UInt16(truncatingIfNeeded: bits)) : nil
    }

    /// The whole address with zeros, for a rule that masks the second half.
    package var description: String { address(ending: 0) }

    package func randomAddress() -> String { address(ending: .random(in: 1..<1 << 24)) }

    /// The address of the run that has this ``BridgeAttachment/number``. Its one-off commands differ in the last byte.
    package func address(ofSeat number: UInt16) -> String { address(ending: UInt32(number) << 8) }

    /// An address that has the first five bytes of a run's, and another for each of 255 numbers.
    package func address(beside run: String, number: UInt32) -> String {
        let ending = run.split(separator: ":").suffix(3).reduce(0) { $0 << 8 | UInt32(UInt8($1, radix: 16) ?? 0) }
        return address(ending: ending & ~255 | (ending + 1 + number % 255) & 255)
    }

    private func address(ending: UInt32) -> String {
        [bits >> 16, bits >> 8, bits, ending >> 16, ending >> 8, ending]
            .map { String(256 + $0 & 255, radix: 16).dropFirst() }.joined(separator: ":")
    }
}
