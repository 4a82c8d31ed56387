import Certificates
import EtcdAPI
import EtcdClient
import LaunchModel
import NIOCore
import Trust

/// A `ComponentCertificateCall` whose answer is not parsed, because that would be most of the simulation's work.
private struct CertificateCall: TrustCall {
    struct Answer: Codable {}

    static var method: TrustMethod { .componentCertificate }

    let instance: String
    let assignment: Int64
    let key: PublicKey
}

/// Plays a worker's agent: it registers, gets a certificate for each instance, and reports it as starting and then as
/// running. Assignments and reports are sealed with the node's key.
final class SimulatedNode {
    /// Nothing listens for a simulated node, so its record names no other machine and no port.
    static let address = "127.0.0.1"

    let store: NodeStore
    let lease: NodeLease
    let watch: NodeWatch
    /// The instances that the store knows as running.
    private(set) var running: Set<InstanceID> = []

    private let trust: MachineTrust
    private var sealing: (key: SecretKey, id: String)?
    private var leaseID: LeaseID?
    /// The report that each assignment leads to first.
    private var runs: [InstanceID: Report] = [:]
    /// The reports that are still to be written; nil deletes one.
    private var unwritten: [InstanceID: Report?] = [:]
    private var isWriting = false

    var name: String { trust.machine.name }

    init(_ trust: MachineTrust, _ store: NodeStore, leaseSeconds: Int64) {
        self.trust = trust
        self.store = store
        lease = NodeLease(store, seconds: leaseSeconds)
        watch = NodeWatch(store)
    }

    // MARK: Registering

    func start(registered: @escaping () -> Void) {
        let scope = Scope(.node, name)
        store.ask(ScopeKeysCall(scopes: [scope])) { [self] outcome in
            guard let answer = try? outcome.get(), let id = answer.keyID, let key = answer.keys.key(of: scope, id: id)
            else { return store.fail("it gets no key for its assignments") }
            sealing = (key, id)
            lease.keep { self.register(under: $0, registered) }
        }
    }

    private func register(under lease: LeaseID, _ registered: @escaping () -> Void) {
        leaseID = lease
        var record = NodeRecord(
            name: name, address: Self.address, agentAddress: "\(Self.address):0",
            capacity: Resources(millicores: 8_000, memoryBytes: 32 << 30), version: "simulated")
        record.features = [Feature.revisions.rawValue] + Capability.names(of: .agent)
        // It has no process that could crash during probation.
        record.features?.removeAll { $0 == Capability.confirmsTrials.name }
        let presence = NodePresence(since: .now, pid: 1)
        let own = KeyRange.prefix(Keys.agent(name))
        let registration = Transaction().then(
            .put(Keys.node(name), record.json), .put(Keys.alive(name), presence.json, lease: lease))
        store.commit(registration) { [self] _ in
            store.commit(Transaction().then(.get(own), .get(.prefix(TrustKeys.publicPrefix)))) { [self] read in
                for record in read.responses.first?.responseRange.kvs ?? [] { apply(record, isDeleted: false) }
                watch.follow([own, .prefix(TrustKeys.publicPrefix)], from: read.header.revision + 1) {
                    self.apply($0.kv, isDeleted: $0.type == .delete)
                }
                registered()
            }
        }
    }

    // MARK: Running

    private func apply(_ record: Mvccpb_KeyValue, isDeleted: Bool) {
        let key = Array(record.key)
        guard case .assignment(_, let instance) = StoreKey(key: key) else { return }
        guard !isDeleted else {
            if runs.removeValue(forKey: instance) != nil { report(nil, of: instance) }
            return
        }
        guard let sealing, let json = SealedValue(Array(record.value))?.open(named: key, by: sealing.key),
            let assignment = try? Assignment(json: json)
        else { return store.fail("it cannot read the assignment of \(instance)") }
        if assignment.run { run(assignment, token: record.createRevision) }
    }

    private func run(_ assignment: Assignment, token: Int64) {
        let instance = assignment.instance
        var starting = Report(
            token: token, generation: assignment.generation, state: .starting, since: runs[instance]?.since ?? .now,
            pid: 1)
        starting.revision = assignment.revision
        starting.restart = assignment.restart
        starting.boundVersion = assignment.boundVersion
        starting.ports = assignment.component.ports?.reduce(into: [:]) { $0[$1.name] = $1.number ?? 61_000 }
        guard runs.updateValue(starting, forKey: instance) != starting else { return }
        let call = CertificateCall(instance: "\(instance)", assignment: token, key: trust.key.publicKey)
        store.ask(call) { [self, starting] outcome in
            guard runs[instance] == starting else { return }
            if case .failure(let refusal) = outcome { return store.fail("\(instance) gets no certificate: \(refusal)") }
            report(starting, of: instance)
            store.schedule(at: .now() + .milliseconds(assignment.component.readyAfterMilliseconds)) { [self] in
                guard runs[instance] == starting else { return }
                var ready = starting
                ready.state = .running
                ready.since = .now
                report(ready, of: instance)
            }
        }
    }

    // MARK: Reporting

    private func report(_ report: Report?, of instance: InstanceID) {
        unwritten.updateValue(report, forKey: instance)
        writeReports()
    }

    private func writeReports() {
        guard !isWriting, !unwritten.isEmpty, let sealing, let leaseID else { return }
        isWriting = true
        let reports = exchange(&unwritten, with: [:])
        let writes = reports.map { instance, report -> Transaction.Operation in
            let key = Keys.report(name, instance)
            guard let report else { return .delete(.key(key)) }
            let value = SealedValue.seal(report.json, named: Array(key.utf8), by: sealing.key, keyID: sealing.id)
            return .put(key, value, lease: leaseID)
        }
        store.commit(.if(.lease(.key(Keys.alive(name)), .equal, leaseID)).then(writes)) { [self] result in
            guard result.succeeded else { return store.fail("it is no longer registered") }
            for (instance, report) in reports {
                if report?.state == .running { running.insert(instance) } else { running.remove(instance) }
            }
            isWriting = false
            writeReports()
        }
    }
}
