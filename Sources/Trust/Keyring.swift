import Certificates
import Foundation

/// The secrets of a cluster. Every machine that was admitted as a voter has them in its data directory.
package struct Keyring: Sendable, Codable {
    /// Grows with every change.
    package private(set) var version = 1
    /// The authority that signs the machines' certificates.
    package private(set) var authority: Authority
    /// During a rotation's first step: trusted already, and about to sign.
    package private(set) var nextAuthority: Authority?
    /// During a rotation's second step: no longer signing, and still trusted.
    package private(set) var formerAuthority: Certificate?
    package private(set) var successions: [Succession] = []
    /// The key that seals new values.
    package private(set) var sealingKey: SecretKey
    /// The keys that open values from before a rotation, also in old backups. The oldest is first.
    package private(set) var formerSealingKeys: [SecretKey] = []

    /// Makes the keys of a new cluster.
    package init(authority: Authority) {
        self.authority = authority
        sealingKey = .random()
    }

    /// The authorities whose certificates are accepted.
    package var trusted: [Certificate] {
        [authority.certificate] + [nextAuthority?.certificate, formerAuthority].compactMap { $0 }
    }

    package var sealingKeys: [SecretKey] { formerSealingKeys + [sealingKey] }

    package func sealingKey(id: String) -> SecretKey? { sealingKeys.last { $0.id == id } }

    package var rotation: Rotation { nextAuthority != nil ? .announced : formerAuthority != nil ? .switched : .none }

    package mutating func rotateSealingKey() {
        formerSealingKeys.append(sealingKey)
        sealingKey = .random()
        version += 1
    }

    /// Adds sealing keys that are newer than this keyring, as after the restore of an older backup. They open values, and
    /// never seal any.
    package mutating func remember(_ later: [SecretKey]) {
        let known = Set(sealingKeys)
        // The cluster's first key stays first.
        if formerSealingKeys.isEmpty, !known.isSuperset(of: later) { formerSealingKeys = [sealingKey] }
        formerSealingKeys += later.filter { !known.contains($0) }
    }

    package mutating func announce(_ next: Authority) throws {
        guard rotation == .none else { throw TrustRefusal.rotationUnderWay }
        successions.append(try Succession(from: authority.key, to: next.key.publicKey))
        nextAuthority = next
        version += 1
    }

    /// Does nothing unless an authority is announced.
    package mutating func switchAuthority() {
        guard let next = nextAuthority else { return }
        formerAuthority = authority.certificate
        authority = next
        nextAuthority = nil
        version += 1
    }

    /// Does nothing unless the authority was switched.
    package mutating func dropFormerAuthority() {
        guard formerAuthority != nil else { return }
        formerAuthority = nil
        version += 1
    }
}

/// How far a rotation of the authority has come.
package enum Rotation: String, Sendable, Codable {
    case none
    /// Both authorities are trusted, and the old one signs.
    case announced
    /// Both are trusted, and the new one signs.
    case switched
}

/// An authority's signed statement that names its successor. With it, a machine that was off during a rotation, or that has
/// an old URL, still recognises the cluster.
package struct Succession: Hashable, Sendable, Codable {
    private static let purpose = "succession"

    let from: PublicKey
    let to: PublicKey
    let signature: Data

    init(from: PrivateKey, to: PublicKey) throws {
        self.from = from.publicKey
        self.to = to
        signature = Data(try from.signature(of: to.der, for: Self.purpose))
    }

    /// Returns the given fingerprints, and those of the authorities that follow from them. The oldest succession is first.
    static func successors(of anchors: Set<String>, by successions: [Succession]) -> Set<String> {
        successions.reduce(into: anchors) { known, step in
            guard known.contains(step.from.id), step.from.accepts(Array(step.signature), of: step.to.der, for: purpose)
            else { return }
            known.insert(step.to.id)
        }
    }
}

/// The keyring as the store holds it, and so every snapshot. It opens with the sealing key or with a voter's own key.
package struct SealedKeyring: Sendable, Codable {
    private static let purpose = "keyring"

    package let version: Int
    /// The id of the sealing key that opens it.
    package let keyID: String
    private let sealed: Data
    /// The sealing key for each machine that was a voter at the last change, by the machine's id.
    private let envelopes: [String: Envelope]

    package init(_ keyring: Keyring, for voters: [PublicKey]) throws {
        version = keyring.version
        keyID = keyring.sealingKey.id
        sealed = Data(keyring.sealingKey.derived(for: Self.purpose).seal(try TrustJSON.bytes(of: keyring), context: []))
        envelopes = try voters.reduce(into: [:]) { $0[$1.id] = try $1.seal(keyring.sealingKey.bytes) }
    }

    package func open(with sealingKey: SecretKey) -> Keyring? {
        sealingKey.derived(for: Self.purpose).open(Array(sealed), context: []).flatMap {
            try? TrustJSON.value(from: $0)
        }
    }

    package func open(asVoter key: PrivateKey) -> Keyring? {
        envelopes[key.publicKey.id].flatMap(key.open).flatMap(SecretKey.init(bytes:)).flatMap(open(with:))
    }
}
