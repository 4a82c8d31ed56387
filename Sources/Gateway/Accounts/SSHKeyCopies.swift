import CloudModel
import Controllers
import LaunchModel
import Waiting

import class EtcdClient.EtcdClient

extension Accounts {
    /// Keeps a copy of the admins' and each organisation's SSH keys in the store, for the engine's new machines. It runs
    /// until the task is cancelled, and asks neither store nor database while the cluster has no cloud.
    package func copySSHKeys(to store: EtcdClient, on controllers: ControllerBoard, while hasClouds: () async -> Bool)
        async
    {
        var copied: Int64?
        var comparedAt = ContinuousClock.now
        await controllers.loop(.sshKeys, retries: .seconds(1) ... .seconds(5)).run(first: .after(.seconds(1))) {
            // A restored store may have older copies, so they are compared once a minute anyway.
            let generation = cache.withLock { $0.generation }
            if generation != copied || comparedAt.duration(to: .now) >= .seconds(60), await hasClouds() {
                try await copySSHKeys(to: store)
                copied = generation
                comparedAt = .now
            }
            return .after(.seconds(1))
        }
    }

    private func copySSHKeys(to store: EtcdClient) async throws {
        // The store is read first, so a gateway with an older view of the database cannot overwrite a newer copy.
        let stored = try await store.get(.prefix(CloudKeys.sshKeys)).kvs
        guard let wanted = try await database.read({ try $0.sshKeyCopies() }) else { return }
        let present = Dictionary(stored.map { ($0.keyText, $0) }) { first, _ in first }
        for key in Set(present.keys).union(wanted.keys) where present[key]?.value != wanted[key] {
            let revision = present[key]?.modRevision ?? 0
            let result = try await store.commit(
                .if(.modRevision(.key(key), .equal, revision)).then(
                    wanted[key].map { .put(key, $0) } ?? .delete(.key(key))))
            guard result.succeeded else { return try await copySSHKeys(to: store) }
        }
    }
}

extension Transaction {
    /// Returns the records by their keys; nil for an unused database, such as a further gateway's own, which must not
    /// empty the copies.
    fileprivate func sshKeyCopies() throws -> [String: [UInt8]]? {
        guard try finds("SELECT 1 FROM people WHERE last_login_at IS NOT NULL LIMIT 1") else { return nil }
        var copies: [String: [UInt8]] = [:]
        for row in try run("SELECT DISTINCT organisation FROM members JOIN ssh_keys USING (person)") {
            let name = try row.text("organisation")
            let lines = try authorizedKeys(of: name)
            if !lines.isEmpty { copies[CloudKeys.sshKeys(name)] = AuthorizedKeys(lines: lines).json }
        }
        let admins = try authorizedKeys(where: "admin <> 0")
        if !admins.isEmpty { copies[CloudKeys.sshKeysOfAdmins] = AuthorizedKeys(lines: admins).json }
        return copies
    }
}
