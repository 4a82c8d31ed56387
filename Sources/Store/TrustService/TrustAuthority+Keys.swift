import Certificates
import EtcdClient
import Foundation
import Trust
import Voters

/// The keyring and the state, as one read of the store has them.
package struct CurrentKeys: Sendable {
    package let keyring: Keyring
    package let state: TrustState
    /// It fails if the keyring or the state has changed since the read.
    let isUnchanged: [Transaction.Compare]
    let revision: Int64
    /// The `mod_revision` of the state.
    let stateRevision: Int64
}

extension TrustAuthority {
    /// Reads the state, and first takes over the store's keyring if it is newer.
    package func current(isSerializable: Bool = false) async throws -> CurrentKeys {
        var options = GetOptions()
        options.isSerializable = isSerializable
        let read = try await store.get(.key(TrustKeys.state), options: options)
        guard let stored = read.first else { throw TrustRefusal.notReady }
        let state = try stored.trustRecord(TrustState.self)
        if state.version > trust.membership.version {
            let sealed = try await store.trustRecords(
                SealedKeyring.self, in: .key(TrustKeys.keyring), isSerializable: isSerializable)
            for each in sealed { try trust.adopt(each, at: now()) }
        }
        guard let keyring = trust.keyring, keyring.version >= state.version else { throw TrustRefusal.notReady }
        return CurrentKeys(
            keyring: keyring, state: state,
            isUnchanged: [.modRevision(.key(TrustKeys.state), .equal, stored.modRevision)],
            revision: read.header.revision, stateRevision: stored.modRevision)
    }

    /// Gives the store what this voter has and it lacks. Call it whenever the member has become ready.
    ///
    /// The first founder writes the cluster's first records this way. After a restore, a voter writes the keyring and the
    /// revocations that are newer than the snapshot.
    package func publish() async throws {
        if let founding = trust.membership.founding { try await establish(founding) }
        try await untilCommitted {
            let keys = try await current()
            return keys.keyring.version > keys.state.version ? try await write(keys.keyring, over: keys) : keys.state
        }
        let stored = Set(try await store.trustRecords(Revocation.self, in: .prefix(TrustKeys.revoked)).map(\.id))
        for revocation in trust.revocations.values where !stored.contains(revocation.id) { try await write(revocation) }
    }

    private func establish(_ founding: MachineTrust.Founding) async throws {
        guard let keyring = trust.keyring else { return }
        let state = TrustState(of: keyring, stage: trust.stage, discoveryURL: founding.discoveryURL)
        let tickets = [(founding.secret, Machine.Role.voter), (.random(), .worker)].map { secret, role in
            TicketRecord(secret, terms: TicketTerms(role: role), created: now(), keyring: keyring)
        }
        let records =
            try [.put(TrustKeys.state, record: state)]
            + [.put(TrustKeys.keyring, record: SealedKeyring(keyring, for: [trust.key.publicKey]))]
            + tickets.map { try Transaction.Operation.put(TrustKeys.tickets + $0.id, record: $0) }
        if let count = founding.wantedVoters { try await RepairRecords(store).setWantedVoters(count) }
        _ = try await store.commit(.if(.isAbsent(TrustKeys.state)).then(records), mayRepeat: true)
        try trust.endFounding()
    }

    func changeKeys(_ call: ChangeKeysCall) async throws -> TrustState {
        try await untilCommitted {
            let keys = try await current()
            var keyring = keys.keyring
            switch call {
            case .announceAuthority(let own?):
                // Decoding the request has validated nothing, so pass the certificate and the key through the checking
                // initialiser.
                let next = try Authority(certificate: own.certificate, key: own.key, at: now())
                guard next.key.publicKey != keyring.authority.key.publicKey else {
                    throw TrustRefusal.badRequest(
                        reason: "this key is the cluster's authority already; a rotation needs another")
                }
                try keyring.announce(next)
            case .announceAuthority(nil): try keyring.announce(Authority(at: now()))
            case .switchAuthority: keyring.switchAuthority()
            case .dropFormerAuthority: keyring.dropFormerAuthority()
            case .rotateSealingKey: keyring.rotateSealingKey()
            }
            return keyring.version == keys.state.version ? keys.state : try await write(keyring, over: keys)
        }
    }

    /// Seals the keyring for the voters that are not revoked. Returns nil if the store has changed meanwhile.
    private func write(_ keyring: Keyring, over keys: CurrentKeys) async throws -> TrustState? {
        let voters = try await store.trustRecords(MachineRecord.self, in: .prefix(TrustKeys.machines))
            .filter { $0.machine.role == .voter && !trust.isRevoked(.machine($0.machine)) }
        let sealed = try SealedKeyring(keyring, for: voters.map(\.publicKey) + [trust.key.publicKey])
        let state = TrustState(of: keyring, stage: keys.state.stage, discoveryURL: keys.state.discoveryURL)
        // A voter that is admitted meanwhile would get no envelope, and one that is revoked meanwhile would get one.
        let sameMachines = [TrustKeys.machines, TrustKeys.revoked].map {
            Transaction.Compare.modRevision(.prefix($0), .less, keys.revision + 1)
        }
        let change = try Transaction.if(keys.isUnchanged + sameMachines)
            .then(.put(TrustKeys.state, record: state), .put(TrustKeys.keyring, record: sealed))
        guard try await store.commit(change).succeeded else { return nil }
        try trust.adopt(sealed, at: now())
        return state
    }

    /// Repeats a read and its conditional write, which returns nil after a conflict.
    @discardableResult
    func untilCommitted<Result>(_ attempt: () async throws -> Result?) async throws -> Result {
        for _ in 0..<20 {
            if let result = try await attempt() { return result }
        }
        throw TrustRefusal.notReady
    }
}

extension Transaction.Operation {
    static func put(_ key: String, record: some Encodable) throws -> Self { .put(key, try TrustJSON.bytes(of: record)) }
}
