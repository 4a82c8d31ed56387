import CloudModel
import IngressModel
import IngressPlanning
import LaunchModel
import SeededRandom
import Testing

/// Three voters and a worker that are doors, a cloud that answers late, and a leading engine.
private struct EntranceWorld {
    var doors = ["a", "b", "c", "worker"].map(door)
    var cloud = Cloud(name: "sky", kind: .command)
    var record: ClusterAddress? = ClusterAddress(cloud: "sky", ip: "203.0.113.7")
    var address: CloudAddress? = CloudAddress(ip: "203.0.113.7", machineID: "a")
    var ports: [Int] = []
    var refusedMachines: Set<String> = []
    /// The holders and the records, in their order.
    var moves: [String] = []
    var written: [PublicAddress?] = []

    private var planner = PublicAddressPlanner()
    private var pending: [(call: PublicAddressCall, isHeard: Bool)] = []
    private var now = Duration.zero

    var entrance: PublicAddress? { written.last ?? nil }

    static func door(_ name: String) -> PublicIngressNodes.IngressNode {
        var template = MachineTemplate(size: "s", image: "i")
        template.isPublic = true
        template.mayVote = name != "worker"
        var machine = PoolMachine(
            name: name, pool: "p", cloud: "sky", zone: nil, template: template, purpose: .init(.minimum), state: .ready,
            at: Timestamp(milliseconds: 0))
        machine.id = name
        machine.publicAddress = "ip-of-\(name)"
        return PublicIngressNodes.IngressNode(
            machine, status: IngressStatus(revision: 1, isServing: true, httpPort: 80, httpsPort: 443))
    }

    /// The calls of the former leader still reach the cloud.
    mutating func changeLeader() {
        planner = PublicAddressPlanner()
        pending = pending.map { ($0.call, false) }
    }

    mutating func run(seconds: Int, isUnlucky: () -> Bool = { false }) {
        for _ in 0..<seconds {
            now += .seconds(1)
            for waiting in exchange(&pending, with: []) {
                if isUnlucky() {
                    pending.append(waiting)
                    continue
                }
                let answer = isUnlucky() ? .failed(CloudError(.throttled)) : perform(waiting.call.action)
                guard waiting.isHeard else { continue }
                planner.hear(isUnlucky() ? .failed(CloudError(.noAnswer)) : answer, to: waiting.call, at: now)
            }
            let situation = PublicIngressNodes(doors, address: record, clouds: ["sky": cloud])
            pending += planner.calls(for: situation, stored: entrance, at: now).map { ($0, true) }
            let next = planner.entrance(for: situation, stored: entrance)
            if next != entrance { written.append(next) }
        }
    }

    private mutating func perform(_ action: PublicAddressCall.Action) -> PublicAddressCall.Answer {
        switch action {
        case .findAddress: return .address(address)
        case .moveAddress(let id):
            if refusedMachines.contains(id) { return .failed(CloudError(.refused)) }
            address?.machineID = id
            moves.append(id)
        case .setPorts(let wanted): ports = wanted
        }
        return .done
    }
}

private func settledWorld() -> EntranceWorld {
    var world = EntranceWorld()
    world.run(seconds: 5)
    return world
}

@Test func aClusterAtRestMovesAndWritesNothingAlsoUnderANewLeader() {
    var world = settledWorld()
    let written = world.written
    world.changeLeader()
    world.run(seconds: 700)
    #expect(world.moves == [] && world.written == written)
    #expect(world.entrance?.holder == "a" && world.entrance?.addresses == ["203.0.113.7"] && world.ports == [80, 443])
}

@Test(arguments: [(2, []), (6, ["b"])] as [(Int, [String])])
func theAddressLeavesADeadDoorForGoodButOutlastsARestart(secondsDown: Int, moves: [String]) {
    var world = settledWorld()
    world.doors[0].status = nil
    world.run(seconds: secondsDown)
    world.doors[0] = EntranceWorld.door("a")
    world.run(seconds: 100)
    #expect(world.moves == moves)
}

@Test func aDrainingDoorHandsOverOnlyToAVoterThatHasTheRoutes() {
    var world = settledWorld()
    world.doors[0].machine.state = .draining
    world.doors[1].status?.isServing = false
    world.doors[2].status?.revision = 0
    world.run(seconds: 30)
    #expect(world.moves == [])
    world.doors[2].status?.revision = 7
    world.run(seconds: 2)
    #expect(world.moves == ["c"])
}

@Test func aRefusedMoveIsReportedAndTriedAtAnotherDoor() {
    var world = settledWorld()
    world.refusedMachines = ["b", "c"]
    world.doors[0].status = nil
    world.run(seconds: 30)
    #expect(world.entrance?.cloudFailure != nil)
    world.refusedMachines = ["b"]
    world.run(seconds: 70)
    #expect(world.entrance?.holder == "c" && world.entrance?.cloudFailure == nil)
}

@Test func aReleasedAddressIsReportedAndItsSuccessorIsUsed() {
    var world = settledWorld()
    world.address = nil
    world.run(seconds: 70)
    #expect(world.entrance?.cloudFailure != nil && world.entrance?.holder == nil)
    world.address = CloudAddress(ip: "203.0.113.8")
    world.run(seconds: 40)
    #expect(world.entrance?.addresses == ["203.0.113.8"] && world.entrance?.holder != nil)
}

@Test func aPortOpensOnlyWhileEveryDoorServesIt() {
    var world = settledWorld()
    for index in world.doors.indices { world.doors[index].status?.tcpPorts = [5432] }
    world.doors[3].status?.tcpPorts = [2379, 5432]
    world.run(seconds: 2)
    #expect(world.ports == [80, 443, 5432] && world.entrance?.closedPorts == [2379])
    for index in world.doors.indices { world.doors[index].status?.tcpPorts = nil }
    world.run(seconds: 2)
    #expect(world.ports == [80, 443] && world.entrance?.closedPorts == nil)
}

@Test func aTakenPortStaysClosedWhileItsDoorRestarts() {
    var world = EntranceWorld()
    for index in world.doors.indices { world.doors[index].status?.tcpPorts = index == 1 ? [6379] : [5432, 6379] }
    world.run(seconds: 3)
    world.doors[1].status = nil
    world.changeLeader()
    world.run(seconds: 30)
    #expect(world.ports == [80, 443, 6379] && world.entrance?.closedPorts == [5432])
}

@Test func theDoorsOfAnEarlierReleaseOpenNothing() {
    var world = EntranceWorld()
    world.record = nil
    for index in world.doors.indices { world.doors[index].machine.template.isPublic = nil }
    world.run(seconds: 400)
    #expect(world.ports == [] && world.written == [])
}

@Test func withoutAnAddressOfItsOwnTheClusterListsItsVoters() {
    var world = EntranceWorld()
    world.record = nil
    world.cloud.settings["allow-from"] = "192.0.2.1, 198.51.100.0/24"
    world.doors[1].machine.state = .deleting
    world.run(seconds: 2)
    #expect(world.entrance?.addresses == ["ip-of-a", "ip-of-c"] && world.entrance?.isLasting == false)
    #expect(world.entrance?.allowFrom == ["192.0.2.1", "198.51.100.0/24"])
}

@Test(arguments: 0..<40 as Range<UInt64>) func afterAnyFaultsTheAddressAndThePortsComeRight(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var world = EntranceWorld()
    var port = 0
    for _ in 0..<15 {
        port = 5_000 + Int(random.next() % 3)
        world.doors = ["a", "b", "c", "worker"].map(EntranceWorld.door)
        for _ in 0..<2 { world.doors[Int(random.next() % 3)].status = nil }
        for index in world.doors.indices { world.doors[index].status?.tcpPorts = [port] }
        if random.next() % 3 == 0 { world.changeLeader() }
        world.run(seconds: Int(random.next() % 12)) { random.next() % 3 == 0 }
    }
    for index in world.doors.indices where world.doors[index].status == nil {
        world.doors[index].machine.failure = MachineFailure(machine: "", kind: .died, time: Timestamp(milliseconds: 0))
    }
    world.run(seconds: 340)
    let holder = world.doors.first { $0.machine.id == world.address?.machineID }
    #expect(holder?.status != nil && !world.moves.contains("worker") && world.ports == [80, 443, port])
    #expect(world.entrance?.holder == holder?.machine.name && world.entrance?.cloudFailure == nil)
}

@Test func theAddressesOfServersAreLeftAlone() {
    var stored = PublicAddress(addresses: ["203.0.113.1"], isLasting: false)
    let withoutPools = PublicIngressNodes([], address: nil, clouds: [:])
    #expect(PublicAddressPlanner().entrance(for: withoutPools, stored: stored) == nil)
    stored.servers = ["a": "203.0.113.1"]
    #expect(PublicAddressPlanner().entrance(for: withoutPools, stored: stored) == stored)
}
