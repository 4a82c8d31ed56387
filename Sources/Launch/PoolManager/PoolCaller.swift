import CloudModel
import Engine
import EtcdClient
import Foundation
import LaunchModel
import Logging
import MachineBoot
import Operations
import PoolPlanning
import Provisioners
import Synchronization

/// Makes the planner's calls. It keeps each cloud's driver until the cloud's settings or credentials change.
actor PoolCaller {
    private struct Connection {
        var revision: Int64
        var driver: any Provisioner
        var credentials: CloudCredentials?
    }

    private let leading: Leading
    private let manager: PoolManager
    private var connections: [String: Connection] = [:]

    init(_ leading: Leading, _ manager: PoolManager) {
        self.leading = leading
        self.manager = manager
    }

    func perform(_ call: PoolCall, in cloud: Cloud?) async -> PoolAnswer {
        do {
            switch call.action {
            case .release:
                try await manager.boot.release(call.machine, by: leading.client)
                return .done
            case .retire(let abandonsVolumes): return try await retire(call.machine, abandonsVolumes: abandonsVolumes)
            default:
                guard let cloud else { return .notDone("the cloud \(call.cloud) is removed") }
                manager.figures.withLock { $0.calls[call.cloud, default: (0, 0)].all += 1 }
                return try await ask(driver(of: cloud, at: call.revision), call)
            }
        } catch var error as CloudError {
            manager.figures.withLock { $0.calls[call.cloud, default: (0, 0)].failed += 1 }
            // The error goes into a record that more people may read than the credentials.
            for secret in (connections[call.cloud]?.credentials?.values ?? [:]).values where secret.count >= 8 {
                error.detail = error.detail.replacingOccurrences(of: secret, with: "(secret)")
            }
            manager.logger.debug("a cloud has refused", metadata: ["cloud": "\(call.cloud)", "reason": "\(error)"])
            return .failed(error)
        } catch {
            manager.logger.debug("a call is not done", metadata: ["machine": "\(call.machine)", "reason": "\(error)"])
            return .notDone("\(error)")
        }
    }

    private func ask(_ driver: any Provisioner, _ call: PoolCall) async throws -> PoolAnswer {
        switch call.action {
        case .list: return try await .listed(driver.list(), driver.habits)
        case .lookUp(let id): return try await .machine(driver.machine(id: id))
        case .console(let id): return try await .console(MachineBoot.findings(inConsole: driver.console(id: id)))
        case .create(let machine, let joinSeconds):
            let userData = try await manager.boot.userData(for: machine, joinSeconds: joinSeconds, by: leading.client)
            let request = MachineRequest(
                name: machine.name, pool: machine.pool, template: machine.template, zone: machine.zone,
                userData: userData.text)
            try await confirm(machine.name)
            return try await .machine(driver.create(request))
        case .delete(let id):
            try await confirm(call.machine)
            try await driver.delete(id: id)
            return .done
        case .release, .retire: preconditionFailure("\(call.action) is no call to a cloud")
        }
    }

    /// A cloud cannot compare the leadership, so the store is asked just before each change.
    private func confirm(_ machine: String) async throws {
        let question = Transaction.if(leading.condition, .exists(CloudKeys.machine(machine)))
        guard try await leading.client.commit(question, timeout: .seconds(5), mayRepeat: true).succeeded else {
            throw CancellationError()
        }
    }

    private func retire(_ machine: String, abandonsVolumes: Bool) async throws -> PoolAnswer {
        // The join URL goes first, so that a machine which has not joined cannot do so afterwards.
        try await manager.boot.release(machine, by: leading.client)
        let store = LaunchStore(client: leading.client, caller: "the engine")
        do {
            let retiring = try await store.retire(
                node: machine, abandonsVolumes: abandonsVolumes, while: [leading.condition])
            // An older agent would register again, but its machine is about to be deleted.
            return retiring.stage == .retired || retiring.stage == .awaitingAgent ? .done : .underWay
        } catch let error as OperationError where error.kind == .notFound {
            return .done
        }
    }

    private func driver(of cloud: Cloud, at revision: Int64) async throws -> any Provisioner {
        if let known = connections[cloud.name], known.revision == revision { return known.driver }
        let stored = try await leading.client.get(.key(CloudKeys.credentials(cloud.name))).first
        let credentials = try stored.map { record throws(CloudError) in
            if let credentials = try? CloudCredentials(json: record.value) { return credentials }
            throw CloudError(.credentials, detail: "the stored ones cannot be read")
        }
        let driver = try await Provisioners.provisioner(
            for: cloud, credentials: credentials, owner: owner(), environment: manager.environment)
        connections[cloud.name] = Connection(revision: revision, driver: driver, credentials: credentials)
        return driver
    }

    /// Returns the cluster's id in the clouds, and writes it if there is none.
    private func owner() async throws -> CloudOwner {
        let client = leading.client
        if let stored = try await client.get(.key(CloudKeys.owner)).first { return try CloudOwner(json: stored.value) }
        let identity = try await client.get(.key(Keys.cluster)).first.flatMap { try? ClusterIdentity(json: $0.value) }
        let owner = CloudOwner(of: identity)
        let result = try await client.commit(
            .if(leading.condition, .isAbsent(CloudKeys.owner)).then(.put(CloudKeys.owner, owner.json))
                .else(.get(.key(CloudKeys.owner))))
        if result.succeeded { return owner }
        guard let stored = result.get(0)?.first else { throw CancellationError() }
        return try CloudOwner(json: stored.value)
    }
}
