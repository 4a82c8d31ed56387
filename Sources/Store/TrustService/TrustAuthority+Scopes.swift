import Certificates
import EtcdClient
import Foundation
import Trust

/// Hands out the keys of the scopes that a caller may read.
extension TrustAuthority {
    func scopeKeys(_ call: ScopeKeysCall, _ caller: TrustCaller) async throws -> ScopeKeysCall.Answer {
        guard call.scopes.count <= ScopeKeysCall.maxScopes else {
            throw TrustRefusal.badRequest(reason: "a call asks for at most \(ScopeKeysCall.maxScopes) scopes")
        }
        let current: CurrentKeys
        do { current = try await self.current() } catch TrustRefusal.notReady where !trust.stage.sealsValues {
            // `gulpctl secure` has not written the trust state yet, so answer as an open cluster does. That is safe: the
            // caller's writes compare the state's key, and fail once it exists.
            throw TrustRefusal.notSecure
        }
        var keys = ScopeKeys()
        guard current.state.stage.sealsValues else {
            return ScopeKeysCall.Answer(stateRevision: current.stateRevision, keyID: nil, keys: keys)
        }
        let sealingKeys = current.keyring.sealingKeys
        let kinds = Self.kinds(of: caller)
        for kind in kinds.intersection(call.scopes.map(\.kind)) { keys.add(kind, from: sealingKeys) }
        let others = call.scopes.filter { !kinds.contains($0.kind) }
        for scope in try await permitted(others, caller, sealingKeys) { keys.add(scope, from: sealingKeys) }
        return ScopeKeysCall.Answer(stateRevision: current.stateRevision, keyID: current.state.sealingKeyID, keys: keys)
    }

    /// The kinds of which the caller gets every key.
    private static func kinds(of caller: TrustCaller) -> Set<Scope.Kind> {
        // These come before `isRoot`, which is true for everybody on a member whose ports a migration has not closed yet.
        switch caller.identity {
        case .component: []
        case .machine(let machine) where machine.role == .worker: []
        case .program(.engine, _): [.node, .assembly, .events, .secret, .requests, .cloud, .certificates]
        case .program(.analytics, _): [.assembly, .secret, .analytics]
        case .program(.gateway, _): Set(Scope.Kind.allCases)
        default: caller.isRoot ? Set(Scope.Kind.allCases) : []
        }
    }

    private func permitted(_ scopes: [Scope], _ caller: TrustCaller, _ sealingKeys: [SecretKey]) async throws -> [Scope]
    {
        switch caller.identity {
        case .machine(let machine):
            let own = Scope(.node, machine.name)
            guard scopes.contains(where: { $0 != own }) else { return scopes }
            let needed = try await self.scopes(assignedTo: machine.name, sealingKeys)
            return scopes.filter { $0 == own || needed.contains($0) }
        case .program, .component: return []
        case .person, nil: return scopes.filter { $0.ranges?.allSatisfy(caller.mayRead) == true }
        }
    }

    /// The stored secrets that a node's components use, and the events and lifecycle records of their assemblies.
    ///
    /// Preflights count for nothing, because the node itself writes to them.
    private func scopes(assignedTo node: String, _ sealingKeys: [SecretKey]) async throws -> Set<Scope> {
        var keys = ScopeKeys()
        let own = Scope(.node, node)
        keys.add(own, from: sealingKeys)
        let prefix = TrustKeys.assignments(of: node)
        var scopes: Set<Scope> = []
        for record in try await store.getAsStored(.prefix(prefix), options: GetOptions()).kvs {
            let assembly = record.key.dropFirst(prefix.utf8.count).prefix { $0 != UInt8(ascii: ".") }
            scopes.formUnion([.events, .lifecycle].map { Scope($0, String(decoding: assembly, as: UTF8.self)) })
            let opened = SealedValue(record.value).flatMap { sealed in
                keys.key(of: own, id: sealed.keyID).flatMap { sealed.open(named: record.key, by: $0) }
            }
            let assignment = try? JSONDecoder().decode(AssignedSecrets.self, from: Data(opened ?? record.value))
            for secret in assignment?.component.secrets ?? [] where secret.source == "key" {
                if let scope = Scope(key: secret.location.utf8), scope.kind == .secret { scopes.insert(scope) }
            }
            let backup = assignment?.component.backup
            for case let name? in [backup?.password, backup?.accessKey, backup?.secretKey] {
                scopes.insert(Scope(.secret, "\(String(decoding: assembly, as: UTF8.self))/\(name)"))
            }
        }
        return scopes
    }
}

/// The part of `LaunchModel`'s `Assignment` that names secrets.
private struct AssignedSecrets: Decodable {
    struct Reference: Decodable {
        let source: String
        let location: String
    }

    struct Backup: Decodable { let password, accessKey, secretKey: String? }

    struct Component: Decodable {
        let secrets: [Reference]?
        let backup: Backup?
    }

    let component: Component
}
