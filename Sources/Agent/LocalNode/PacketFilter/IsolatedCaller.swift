import LaunchModel

/// The tag and the group by which the isolation rules recognise a call that the node makes for an organisation.
package struct IsolatedCaller: Hashable, Sendable {
    /// Returns an organisation's tag and group once the kernel knows them; nil while network isolation is off.
    package typealias Admission = @Sendable (_ organisation: String) async throws -> IsolatedCaller?

    /// This bit of a mark says that the lowest 16 are a tag.
    package static let tagFlag: UInt32 = 0x2000_0000

    package let tag: IsolationTag
    /// The primary group of a program. The metadata addresses are closed to it too.
    package let group: UInt32

    package init(tag: IsolationTag, group: UInt32) {
        self.tag = tag
        self.group = group
    }

    /// The mark for a socket of the agent itself, which cannot change its group.
    package var packetMark: UInt32 { Self.tagFlag | UInt32(tag.rawValue) }
}
