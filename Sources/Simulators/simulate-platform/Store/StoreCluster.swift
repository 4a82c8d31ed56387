import Replica

@testable import StoreSimulation

/// A committed change of a key, for the checks.
struct StoreChange {
    let key: String
    /// nil for a deletion.
    let record: KeyValueRecord?
    let revision: Int64
}

/// The three members: the store's own simulation with its real replicas and its invariants, and with the platform's programs
/// as its clients.
final class StoreCluster: OutsideClients {
    let cluster: SimulatedCluster
    private let network: Network
    private var fronts: [MemberFront?] = Machine.voters.map { _ in nil }
    private var lastNumber = 0
    private var receivers: [UInt64: (ClientReply) -> Void] = [:]
    /// The call of each watch, by its serial number.
    var watchStreams: [Int: WatchStream] = [:]
    private var takenChanges = 0

    var nextTime: Microseconds? { cluster.agenda.nextTime }
    var failure: String? { cluster.failure }
    var digest: UInt64 { cluster.trace.value }
    var revision: Int64 { cluster.oracle.revision }
    var elections: Int { cluster.census[.elections] }
    var memberAddresses: [String] { fronts.map { $0?.machine.address ?? "" } }

    init(seed: UInt64, network: Network) {
        self.network = network
        cluster = SimulatedCluster(SimulationOptions(seed: seed, members: fronts.count, faults: []), swarm: .steady)
        cluster.outside = self
    }

    func performNext() { cluster.advance(until: .max) { true } }

    func advance(to time: Microseconds) { cluster.now = time }

    /// Returns the changes that were committed since the last call.
    func takeChanges() -> [StoreChange] {
        guard takenChanges < cluster.oracle.events.count else { return [] }
        let events = cluster.oracle.events[exchange(&takenChanges, with: cluster.oracle.events.count)...]
        return events.map { event in
            StoreChange(
                key: String(decoding: event.key, as: UTF8.self),
                record: event.isDelete ? nil : try? KeyValueRecord(decoding: event.record), revision: event.revision)
        }
    }

    func sweep() { for front in fronts { front?.sweep() } }

    // MARK: Faults

    func start(_ place: Int, on machine: Machine) {
        guard cluster.lives[place] == nil else { return }
        cluster.start(place)
        guard let life = cluster.lives[place] else { return }
        let front = MemberFront(life, on: machine, store: self)
        fronts[place] = front
        network.listen(front, on: Machine.storePort)
    }

    func crash(_ place: Int) { cluster.end(place, &network.scheduler.random) }

    func sicken(_ place: Int, by kind: FaultKind, for duration: Microseconds) {
        cluster.makeSick(place, by: kind, until: cluster.now + duration, &network.scheduler.random)
    }

    func cut(_ one: Int, from other: Int, for duration: Microseconds) {
        cluster.network.cut([Link(from: one, to: other), Link(from: other, to: one)], until: cluster.now + duration)
    }

    func compact() {
        guard let leader = cluster.leader else { return }
        _ = submit(.write(.compact(CompactCommand(revision: revision))), to: leader) { _ in }
    }

    // MARK: Requests

    func nextNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    /// Returns a function that withdraws the request.
    func submit(_ request: ClientRequest, to life: MemberLife, then receive: @escaping (ClientReply) -> Void)
        -> () -> Void
    {
        let number = UInt64(nextNumber())
        receivers[number] = receive
        cluster.submit(request, number: number, to: life)
        return { [self] in
            guard receivers.removeValue(forKey: number) != nil, cluster.lives[life.place] === life else { return }
            life.post(.withdrawn(ClientAddress(client: SimulatedCluster.outsideClient, attempt: number).requestID))
        }
    }

    func receive(_ reply: ClientReply, to request: UInt64) { receivers.removeValue(forKey: request)?(reply) }

    func watchCreated(_ serial: Int, _ outcome: Result<WatchID, StoreError>, revision: Int64) {
        watchStreams[serial]?.created(serial, outcome, revision: revision)
    }

    func deliver(_ delivery: WatchDelivery, to serial: Int) { watchStreams[serial]?.deliver(delivery, to: serial) }

    func tellProgress(to serial: Int, revision: Int64, isRequested: Bool) {
        watchStreams[serial]?.tellProgress(of: isRequested ? nil : serial, revision: revision)
    }
}
