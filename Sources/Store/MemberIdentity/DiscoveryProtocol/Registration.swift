/// A member's entry under a token.
public struct Registration: Equatable, Sendable {
    /// The member's id in hexadecimal.
    public let id: String
    /// Its name and peer URLs.
    public let member: InitialCluster.Member

    /// Returns nil unless `id` is an id and `value` is `NAME=URL,NAME=URL` with one name, in at most 2 KiB.
    public init?(id: String, value: String) {
        guard DiscoveryProtocol.isMemberID(id), value.utf8.count <= 2048, value.utf8.allSatisfy({ $0 >= 0x20 }),
            let members = try? InitialCluster.parse(value).members, members.count == 1, let member = members.first,
            !member.name.isEmpty, member.peerURLs.allSatisfy({ !$0.host.isEmpty })
        else { return nil }
        self.id = id
        self.member = member
    }

    /// The text that is stored.
    public var value: String { InitialCluster.single(name: member.name, peerURLs: member.peerURLs).text }

    /// Whether the two share their name or a peer URL, so that they cannot be members of one cluster.
    public func collides(with other: Registration) -> Bool {
        member.name == other.member.name || member.peerURLs.contains(where: other.member.peerURLs.contains)
    }
}

extension [MemberURL] {
    /// The client URL under which a member's tokens are handed out. Addresses that other machines can reach come first.
    public var discoveryBase: MemberURL? {
        let urls = filter { !$0.scheme.isLocalSocket }
        return urls.first { !["localhost", "127.0.0.1", "::1", "0.0.0.0", "::"].contains($0.host) } ?? urls.first
    }
}
