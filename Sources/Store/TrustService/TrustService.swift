// # TrustService: the authority of a secure cluster, as each member serves it
//
// ```
//   gulp.Trust/… ──▶ EtcdServer finds the caller ──▶ TrustAuthority ──▶ the keyring in DATA/trust/
//                                                          └──────────▶ records in /gulp/trust/, as a client of its own member
// ```
//
// Every member has the keyring, so no call waits for the leader unless it writes a record. A renewal writes only if the
// machine's hosts or the keyring have changed, and succeeds without a quorum.
import Certificates
import EtcdClient
import Foundation
import Synchronization
import Trust

/// The author of a call, as the member has verified it.
package struct TrustCaller: Sendable {
    /// Nil for a caller without a certificate of the cluster, such as a user with a password.
    package let identity: Identity?
    /// Whether the access function lets it change users and roles.
    package let isRoot: Bool
    /// Whether the roles of a user let it read a whole range.
    package let mayRead: @Sendable (KeyRange) -> Bool

    package init(identity: Identity?, isRoot: Bool, mayRead: @escaping @Sendable (KeyRange) -> Bool = { _ in false }) {
        self.identity = identity
        self.isRoot = isRoot
        self.mayRead = mayRead
    }
}

/// Answers the calls of ``TrustMethod`` on one member.
package final class TrustAuthority: Sendable {
    package static let maxRequestBytes = 64 << 10
    /// Strangers can make the open calls, so these must not queue without end.
    private static let maxOpenCalls = 64

    let trust: MachineTrust
    let store: EtcdClient
    let now: @Sendable () -> Date
    private let openCalls = Atomic(0)

    /// - Parameter store: a client of this process's own member.
    package init(_ trust: MachineTrust, store: EtcdClient, now: @escaping @Sendable () -> Date = { Date() }) {
        self.trust = trust
        self.store = store
        self.now = now
    }

    /// Returns the JSON of a ``TrustOutcome``, also for a caller that may not make the call.
    ///
    /// - Throws: ``EtcdError`` if the store fails.
    package func answer(_ method: TrustMethod, request: [UInt8], from caller: TrustCaller) async throws -> [UInt8] {
        do {
            guard permits(method, caller) else { throw TrustRefusal.notPermitted }
            guard request.count <= Self.maxRequestBytes else {
                throw TrustRefusal.badRequest(reason: "the request has more than \(Self.maxRequestBytes) bytes")
            }
            guard method.isOpen else { return try await route(method, request, caller) }
            defer { openCalls.subtract(1, ordering: .relaxed) }
            guard openCalls.add(1, ordering: .relaxed).newValue <= Self.maxOpenCalls else {
                throw TrustRefusal.notReady
            }
            return try await route(method, request, caller)
        } catch let refusal as TrustRefusal {
            return try TrustJSON.bytes(of: TrustOutcome<Bool>.refusal(refusal))
        } catch let error as CertificateError {
            return try TrustJSON.bytes(of: TrustOutcome<Bool>.refusal(.badRequest(reason: error.description)))
        }
    }

    private func permits(_ method: TrustMethod, _ caller: TrustCaller) -> Bool {
        if method.isOpen { return true }
        if let identity = caller.identity, trust.isRevoked(identity) { return false }
        switch (method, caller.identity) {
        case (.componentCertificate, .machine), (.isRoot, .machine): return true
        // The answer has only the keys that the caller may have.
        case (.scopeKeys, _): return true
        case (.revoke, .program(.engine, _)), (.revoke, .program(.gateway, _)): return true
        case (.webCertificate, .program(.gateway, _)), (.machineTicket, .program(.engine, _)): return true
        default: return caller.isRoot
        }
    }

    private func isRoot(_ call: IsRootCall) async throws -> Bool {
        guard try await store.users().contains(where: { $0.utf8.elementsEqual(call.user.utf8) }) else { return false }
        return try await store.roles(of: call.user).contains("root")
    }

    private func route(_ method: TrustMethod, _ request: [UInt8], _ caller: TrustCaller) async throws -> [UInt8] {
        func serve<Call: TrustCall>(_ handle: (Call) async throws -> Call.Answer) async throws -> [UInt8] {
            guard let call = try? TrustJSON.value(Call.self, from: request) else {
                throw TrustRefusal.badRequest(reason: "the request is not one of \(method.path)")
            }
            return try TrustJSON.bytes(of: TrustOutcome.answer(try await handle(call)))
        }
        return switch method {
        case .join: try await serve(join)
        case .renew: try await serve(renew)
        case .componentCertificate: try await serve { try await issue(toComponent: $0, caller) }
        case .personCertificate: try await serve(issue(toPerson:))
        case .webCertificate: try await serve(issue(toWebServer:))
        case .tickets: try await serve(tickets)
        case .machineTicket: try await serve(machineTicket)
        case .revoke: try await serve { try await revoke($0, caller) }
        case .scopeKeys: try await serve { try await scopeKeys($0, caller) }
        case .isRoot: try await serve(isRoot)
        case .changeKeys: try await serve(changeKeys)
        case .exportKeys: try await serve { (_: ExportKeysCall) in try await current().keyring.sealingKeys }
        }
    }
}
