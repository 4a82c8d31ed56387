import Certificates
import EtcdClient
import Foundation
import Trust

/// The authority of a secure cluster, and who holds its certificates.
struct AuthorityStatus: Encodable {
    let state: TrustState
    let machines: [MachineRecord]
    /// The certificates that have not expired.
    let users: [PersonRecord]
    let revoked: [Revocation]

    init(reading client: EtcdClient) async throws {
        guard let state = try await client.trustState() else { throw TrustRefusal.notSecure }
        self.state = state
        machines = try await client.trustRecords(in: .prefix(TrustKeys.machines))
        users = try await client.trustRecords(PersonRecord.self, in: .prefix(TrustKeys.people)).filter {
            $0.expires > Date()
        }
        revoked = try await client.trustRecords(in: .prefix(TrustKeys.revoked))
    }

    /// The machines that have not confirmed the last change of the keys.
    var machinesBehind: [String] { machines.filter { $0.version < state.version }.map(\.machine.name) }

    /// While a rotation is announced: the users that have no certificate of the next authority.
    var usersBehind: [String] {
        let ready = Set(users.filter { $0.authority != state.authority && isTrusted($0.authority) }.map(\.name))
        return Set(users.filter { $0.authority == state.authority }.map(\.name)).subtracting(ready).sorted()
    }

    private func isTrusted(_ authority: String) -> Bool { state.trusted.contains { $0.publicKey.id == authority } }

    var lines: [String] {
        var lines = state.trusted.map { certificate in
            let use = certificate.publicKey.id == state.authority ? "authority" : "also trusted"
            return "\(use): \(certificate.publicKey.id), valid until \(certificate.validity.upperBound.ISO8601Format())"
        }
        if state.rotation != .none {
            lines.append("rotation: \(state.rotation.rawValue); `gulpctl authority rotate` goes on")
        }
        lines += Machine.Role.allCases.map { role in
            "admitted as \(role.rawValue)s: \(counted(machines.filter { $0.machine.role == role }.map(\.machine.name)))"
        }
        if !machinesBehind.isEmpty { lines.append("with older keys: \(counted(machinesBehind))") }
        return lines + ["revoked: \(counted(revoked.map(\.name).sorted()))"]
    }
}
