import CloudModel
import CloudOperations
import EtcdClient
import LaunchModel
import Operations

import enum Trust.TrustKeys

/// The commands of the cluster's admin.
extension People {
    /// The pool may grow beyond its minimum for instances that do not fit.
    static let mostPoolMachines = 3

    func upgrade(to build: Int, _ store: LaunchStore) async throws {
        let digest = String(repeating: "0", count: 64)
        var order = UpgradeOrder()
        order.allowUntrusted = true
        order.files = [PackageSet.agent, PackageSet.services[0]].map { package in
            PackageSet.File(
                name: "\(package)_1.\(build)_amd64.deb", sha256: digest, bundle: FileBundle(digest: digest, bytes: 1))
        }
        _ = try await CloudStore(store, environment: [:]).upgrade(order)
    }

    /// Changes the pool, and first stores it if there is none.
    func changePool(_ store: LaunchStore, _ edit: (inout PoolChange) -> Void) async throws {
        var pool = Pool(
            name: ScriptedCloud.poolName, cloud: ScriptedCloud.name, minimum: 0, maximum: Self.mostPoolMachines,
            template: MachineTemplate(size: "small", image: "debian"), capacity: Machine.capacity)
        (pool.idleSeconds, pool.joinSeconds, pool.lostSeconds) = (60, 600, 60)
        let cloud = Cloud(name: ScriptedCloud.name, kind: .command)
        let creation = Transaction.if(.isAbsent(CloudKeys.pool(pool.name)))
            .then(.put(CloudKeys.cloud(cloud.name), cloud.json), .put(CloudKeys.pool(pool.name), pool.json))
        _ = try await store.client.commit(creation, mayRepeat: true)
        var change = PoolChange()
        edit(&change)
        _ = try await CloudStore(store, environment: [:]).setPool(pool.name, change)
    }

    /// Writes the public records of an authority at the stage `encrypted`, at which nothing is sealed yet.
    /// They have no keys, because OpenSSL's randomness is not the seed's.
    func admitMachines(_ store: LaunchStore) async throws {
        let state = #"{"stage":2,"version":1,"authority":"","trusted":[],"rotation":"none","sealingKeyID":""}"#
        let machines = Machine.names.map { name in
            let role = Machine.voters.contains(name) ? "voter" : "worker"
            let record = #"{"machine":{"role":"\#(role)","name":"\#(name)","id":""},"labels":{}}"#
            return Transaction.Operation.put(TrustKeys.machines + name, record)
        }
        _ = try await store.client.commit(
            Transaction().then(machines + [.put(TrustKeys.state, state)]), mayRepeat: true)
    }
}
