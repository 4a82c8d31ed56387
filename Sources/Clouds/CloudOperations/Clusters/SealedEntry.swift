import BackupBucket
import Certificates
import CloudModel
import ClusterPlanning
import EtcdClient
import Foundation
import Operations
import Trust

/// The creator's record of a cluster, sealed by the recovery key. Anybody may fetch it. To the holder of the key it
/// proves where it comes from, so it needs no trusted connection.
package struct SealedEntry: Codable, Sendable {
    private static let purpose = "entry"

    package var sealed: Data

    /// Seals the record with the authority and the voters of today.
    package init(reading client: EtcdClient) async throws {
        guard let kit = try await client.recoveryKit(), let creation = kit.creation else {
            throw OperationError(
                .notFound,
                "this cluster has no record of its creation; on its creator's computer, megam clusters login NAME leaves one"
            )
        }
        var record = try ClusterRecord(json: Array(creation.utf8))
        let report = try await NewCluster(client: client).report()
        record.authority = try await client.trustState()?.trusted.pem
        record.voters = report.machines?.filter(\.isVoter)
        record.doorAddresses = report.addresses
        sealed = Data(try kit.secret().derived(for: Self.purpose).seal(record.json, context: []))
    }

    /// Returns nil for another key.
    package func opened(by key: SecretKey) -> ClusterRecord? {
        key.derived(for: Self.purpose).open(Array(sealed), context: []).flatMap { try? ClusterRecord(json: $0) }
    }
}

/// The certificates of a secure cluster's authority. They are no secret.
package struct AuthorityCertificates: Codable, Sendable {
    /// The fingerprint of the one that signs.
    package var fingerprint: String
    package var certificates: [String]

    package init(reading client: EtcdClient) async throws {
        guard let state = try await client.trustState() else {
            throw OperationError(.notFound, "an open cluster has no authority")
        }
        fingerprint = state.authority
        certificates = state.trusted.map(\.pem)
    }

    /// Returns the certificate with this fingerprint. The others may be anybody's.
    package func certificate(with fingerprint: String) -> String? {
        certificates.lazy.compactMap { try? Certificate(pem: $0) }.first { $0.publicKey.id == fingerprint }?.pem
    }
}
