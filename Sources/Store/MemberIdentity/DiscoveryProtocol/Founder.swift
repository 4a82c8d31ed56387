import Certificates
import Raft

/// A founder of a secure cluster, as it registers: `NAME~VOTERS~KEY~PROOF~CLIENT-URL=PEER-URL`.
///
/// To a service this is a ``Registration`` with a long name. Nothing in it counts until ``isProved(by:token:size:)`` holds.
package struct Founder: Equatable, Sendable {
    private static let separator: Character = "~"
    private static let purpose = "founder"

    package let member: InitialCluster.Member
    package let clientURLs: [MemberURL]
    /// The fingerprint of the machine's key.
    package let keyID: String
    /// The size after this founder's `--max-voters`. That of the first founder counts.
    package let voters: Int
    private var proof: [UInt8] = []

    /// - Parameter token: the discovery URL without its fragment.
    package init(
        _ member: InitialCluster.Member, clientURLs: [MemberURL], keyID: String, voters: Int, secret: SecretKey,
        token: String, size: Int
    ) {
        self.member = InitialCluster.single(name: member.name, peerURLs: member.peerURLs).members[0]
        self.clientURLs = clientURLs
        self.keyID = keyID
        self.voters = voters
        proof = secret.proof(of: provedBytes(token: token, size: size), for: Self.purpose)
    }

    /// Returns nil for a registration of another form.
    package init?(_ registration: Registration) {
        let fields = registration.member.name.split(separator: Self.separator, omittingEmptySubsequences: false)
        guard fields.count >= 5, let voters = Int(fields[1]), DiscoveryProtocol.sizes.contains(voters),
            let proof = SecretKey(text: fields[3]),
            let clientURLs = try? fields.dropFirst(4).map({ try MemberURL(String($0)) })
        else { return nil }
        member = InitialCluster.Member(name: String(fields[0]), peerURLs: registration.member.peerURLs)
        self.clientURLs = clientURLs
        keyID = String(fields[2])
        self.voters = voters
        self.proof = proof.bytes
    }

    /// Returns nil if the fields do not fit a registration.
    package func registration(token: String) -> Registration? {
        let fields = [member.name, "\(voters)", keyID, SecretKey(bytes: proof)?.text ?? ""] + clientURLs.map(\.text)
        let name = fields.joined(separator: String(Self.separator))
        let registration = Registration(
            id: MemberID(foundingMemberAt: member.peerURLs, token: token).hexText,
            value: member.peerURLs.map { "\(name)=\($0)" }.joined(separator: ","))
        return registration.flatMap(Founder.init) == self ? registration : nil
    }

    /// Whether a holder of the secret has made this entry for this token and size.
    package func isProved(by secret: SecretKey, token: String, size: Int) -> Bool {
        secret.accepts(proof, of: provedBytes(token: token, size: size), for: Self.purpose)
    }

    /// Whether the two share their name, their key or a peer URL, so that they cannot be members of one cluster.
    package func collides(with other: Founder) -> Bool {
        member.name == other.member.name || keyID == other.keyID
            || member.peerURLs.contains(where: other.member.peerURLs.contains)
    }

    /// Each field has its length in front, so no two founders give the same bytes.
    private func provedBytes(token: String, size: Int) -> [UInt8] {
        let lists = [member.peerURLs, clientURLs].map { $0.map(\.text).joined(separator: " ") }
        let fields = [token, "\(size)", member.name, "\(voters)", keyID] + lists
        return fields.flatMap { Array("\($0.utf8.count):\($0)".utf8) }
    }
}
