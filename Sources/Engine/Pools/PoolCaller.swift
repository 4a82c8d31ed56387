import CloudModel
import EtcdClient
import Foundation
import IngressPlanning
import LaunchModel
import Logging
import MachineBoot
import Operations
import PoolPlanning
import Synchronization

/// Makes the planners' calls. It keeps each cloud's driver until the cloud's settings or credentials change.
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

    func perform(_ call: PoolCall, _ records: CloudView) async -> PoolAnswer {
        do {
            switch call.action {
            case .release:
                try await manager.boot.release(call.machine, by: leading.client)
                return .done
            case .retire(let abandonsVolumes): return try await retire(call.machine, abandonsVolumes: abandonsVolumes)
            default:
                guard let cloud = records.clouds[call.cloud] else {
                    return .notDone("the cloud \(call.cloud) is removed")
                }
                manager.figures.withLock { $0.calls[call.cloud, default: (0, 0)].all += 1 }
                return try await ask(driver(of: cloud, at: call.revision), call, records)
            }
        } catch let error as CloudError {
            return .failed(noting(error, of: call.cloud))
        } catch {
            // The planner shows the other calls' failures as the machine's problem.
            let level: Logger.Level = if case .release = call.action, !Task.isCancelled { .warning } else { .debug }
            manager.logger.log(
                level: level, "a call is not done", metadata: ["machine": "\(call.machine)", "reason": "\(error)"])
            return .notDone("\(error)")
        }
    }

    func perform(_ call: PublicAddressCall, _ records: CloudView) async -> PublicAddressCall.Answer {
        guard let cloud = records.clouds[call.cloud] else { return .failed(CloudError(.setting, "cloud")) }
        manager.figures.withLock { $0.calls[cloud.name, default: (0, 0)].all += 1 }
        do {
            let driver = try await driver(of: cloud, at: records.revision(ofCloud: cloud.name))
            switch call.action {
            case .findAddress: return try await .address(driver.address())
            case .moveAddress(let id):
                try await confirm(CloudKeys.address)
                try await driver.moveAddress(to: id)
            case .setPorts(let ports):
                try await confirm(CloudKeys.cloud(cloud.name))
                try await driver.setDoorPorts(ports)
            }
            return .done
        } catch let error as CloudError {
            return .failed(noting(error, of: cloud.name))
        } catch {
            return .failed(
                CloudError(.unreachable, detail: "\(error)", advice: "check the store, which is asked first"))
        }
    }

    /// Counts a failure, and returns it without secrets: it goes into a record that more people read than the credentials.
    private func noting(_ failure: CloudError, of cloud: String) -> CloudError {
        manager.figures.withLock { $0.calls[cloud, default: (0, 0)].failed += 1 }
        var error = failure
        for secret in (connections[cloud]?.credentials?.values ?? [:]).values where secret.count >= 8 {
            error.detail = error.detail.replacingOccurrences(of: secret, with: "(secret)")
        }
        manager.logger.debug("a cloud has refused", metadata: ["cloud": "\(cloud)", "reason": "\(error)"])
        return error
    }

    private func ask(_ driver: any Provisioner, _ call: PoolCall, _ records: CloudView) async throws -> PoolAnswer {
        switch call.action {
        case .list: return try await .listed(driver.list(), driver.habits)
        case .lookUp(let id): return try await .machine(driver.machine(id: id))
        case .console(let id): return try await .console(MachineBoot.findings(inConsole: driver.console(id: id)))
        case .create(let machine, let joinSeconds):
            return try await .machine(create(machine, joinSeconds: joinSeconds, by: driver, records))
        case .delete(let id):
            try await confirm(CloudKeys.machine(call.machine))
            try await driver.delete(id: id)
            return .done
        case .release, .retire: preconditionFailure("\(call.action) is no call to a cloud")
        }
    }

    private func create(_ machine: PoolMachine, joinSeconds: Int, by driver: any Provisioner, _ records: CloudView)
        async throws -> CloudMachine
    {
        // The pool may have got another size since this machine was requested.
        let pool = records.pools[machine.pool]
        let architecture: String? = pool?.template.size == machine.template.size ? pool?.architecture : nil
        let userData = try await manager.boot.userData(
            for: machine, joinSeconds: joinSeconds, cloud: records.clouds[machine.cloud]?.kind,
            architecture: architecture, by: leading.client)
        var request = MachineRequest(
            name: machine.name, pool: machine.pool, template: machine.template, zone: machine.zone,
            userData: userData.text)
        if machine.template.isPublic == true, machine.template.mayVote {
            if records.address?.cloud == machine.cloud { request.sharesAddress = true }
            // The cluster's creator may connect by SSH through any of these machines, so port 22 is public.
            if try await leading.client.get(.key(CloudKeys.creatorKey)).first != nil { request.publicPorts = [22] }
        }
        try await confirm(CloudKeys.machine(machine.name))
        do { return try await driver.create(request) } catch {
            guard error.kind == .unknownImage, records.pools[machine.pool]?.hasDefaultImage == true else { throw error }
        }
        // Clouds withdraw old images. The template stays as it is, so no other machine is replaced.
        request.image = try await driver.image(named: nil, forSize: request.size)
        try await confirm(CloudKeys.machine(machine.name))
        return try await driver.create(request)
    }

    /// A cloud cannot compare the leadership, so the store is asked just before each change.
    private func confirm(_ recordKey: String) async throws {
        let question = Transaction.if(leading.condition, .exists(recordKey))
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
            return retiring.stage == .retired ? .done : .underWay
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
        let driver = try await manager.makeDriver(cloud, credentials, owner())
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
