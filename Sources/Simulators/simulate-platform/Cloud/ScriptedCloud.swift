import CloudModel
import LaunchModel
import LocalNode

@testable import StoreSimulation

/// A cloud whose machines join the cluster as workers. It lists a new machine late, and honours no token: a repeated
/// creation makes a second machine.
final class ScriptedCloud: Provisioner, SingleThreaded, @unchecked Sendable {
    static let name = "cloud"
    static let poolName = "workers"

    struct Server {
        let id: String
        let name: String
        let listedFrom: Microseconds
        /// nil for a second server of one name. Its agent would be refused as a duplicate.
        let machine: Machine?
        var isDeleted = false
    }

    private unowned let world: World
    private var servers: [Server] = []
    /// Until then it often does what it is asked, and its answer gets lost.
    var losesAnswersUntil: Microseconds = 0

    let habits = CloudTiming(listingDelaySeconds: 10, pollSeconds: 2, burst: 5, changesPerMinute: 60)
    var liveServers: [Server] { servers.filter { !$0.isDeleted } }

    init(in world: World) { self.world = world }

    func create(_ request: MachineRequest) async throws(CloudError) -> CloudMachine {
        try await answer {
            let isSecond = servers.contains { $0.name == request.name }
            let server = Server(
                id: "i-\(servers.count)", name: request.name,
                listedFrom: world.now + world.scheduler.random.below(.seconds(10)),
                machine: isSecond ? nil : world.addMachine(request.name, of: request.pool))
            server.machine?.powerOff(for: world.scheduler.random.between(.seconds(3), .seconds(20)))
            servers.append(server)
            world.timeline.count(.machinesCreated)
            world.timeline.note("cloud", "\(request.name) is created as \(server.id)")
            return describe(server)
        }
    }

    func list() async throws(CloudError) -> [CloudMachine] {
        try await answer { liveServers.filter { $0.listedFrom <= world.now }.map(describe) }
    }

    func machine(id: String) async throws(CloudError) -> CloudMachine? { try await list().first { $0.id == id } }

    func delete(id: String) async throws(CloudError) {
        try await answer {
            guard let index = servers.firstIndex(where: { $0.id == id && !$0.isDeleted }) else { return }
            servers[index].isDeleted = true
            world.timeline.count(.machinesDeleted)
            world.timeline.note("cloud", "\(servers[index].name) (\(id)) is deleted")
            guard let machine = servers[index].machine else { return }
            machine.powerOff(for: .max / 2)
            try? removeIfPresent(machine.directory)
        }
    }

    private func describe(_ server: Server) -> CloudMachine {
        CloudMachine(
            id: server.id, name: server.name, pool: Self.poolName, state: .running,
            address: server.machine?.address ?? "10.0.1.1")
    }

    /// The call takes effect also if its caller is cancelled meanwhile.
    private func answer<Answer>(_ work: () -> Answer) async throws(CloudError) -> Answer {
        try? await Task.sleep(for: .microseconds(world.scheduler.random.below(.milliseconds(500))))
        let answer = work()
        try? await Task.sleep(for: .microseconds(world.scheduler.random.below(.seconds(2))))
        guard world.now < losesAnswersUntil, world.scheduler.random.chance(perMille: 500) else { return answer }
        world.timeline.count(.answersLost)
        throw CloudError(.noAnswer)
    }

    // People store the pool without asking the cloud, and its machines write nothing to their consoles.
    func check() -> CloudFacts { CloudFacts(account: Self.name, zones: []) }
    func capacity(ofSize size: String) -> Resources { Machine.capacity }
    func image(named name: String?, forSize size: String) -> String { "debian" }
    func console(id: String) -> String { "" }
    func cleanUp() {}
}
