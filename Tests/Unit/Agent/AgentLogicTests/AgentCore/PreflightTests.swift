import LaunchModel
import RunModel
import SeededRandom
import Testing

@testable import AgentCore

/// The store, an engine that changes its mind, and an agent whose attempts fail, whose writes are lost or late, and who is
/// killed. An attempt for the command `bad` always fails, and no other does once the faults have ended.
private struct PreflightWorld {
    var random: SplitMix64
    var now = BootTime(nanoseconds: 1)
    var revision: Int64 = 0
    var store: [InstanceID: PreflightPlan.Order] = [:]
    var plan = PreflightPlan()
    var inbox: [PreflightPlan.Event] = []
    var running: [Int: (instance: InstanceID, command: String)] = [:]
    var cancelled: Set<Int> = []
    var writes: [PreflightPlan.Effect] = []

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    mutating func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }

    mutating func put(_ preflight: Preflight?, for instance: InstanceID) {
        revision += 1
        let created = store[instance]?.createRevision ?? revision
        store[instance] = preflight.map { .init($0, createRevision: created, modRevision: revision) }
        inbox.append(.changed(instance, store[instance]))
    }

    mutating func changeOrder() {
        let instance = World.instances[Int.random(in: 0..<3, using: &random)]
        let component = ComponentSpecification(name: "web", command: chance(50) ? "bad" : "good")
        let order = Preflight(replaces: revision, component: component, ports: [])
        put(chance(30) ? nil : order, for: instance)
    }

    mutating func think() {
        for effect in plan.handle(inbox, now) {
            switch effect {
            case .begin(let attempt, let instance, let order):
                #expect(!running.contains { $0.value.instance == instance && !cancelled.contains($0.key) })
                running[attempt] = (instance, order.component.command)
            case .cancel(let attempt): cancelled.insert(attempt)
            case .write: writes.append(effect)
            }
        }
        inbox = []
    }

    mutating func endAttempt(mayFail: Bool) {
        guard let attempt = running.keys.sorted().randomElement(using: &random) else { return }
        let fails = running.removeValue(forKey: attempt)?.command == "bad" || (mayFail && chance(30))
        let failure = Preflight.Failure(.image, "site", detail: "refused at socket \(random.next())")
        inbox += [.step(attempt: attempt, "pulling"), .ended(attempt: attempt, fails ? failure : nil)]
    }

    mutating func deliverWrite(mayFail: Bool) {
        guard let index = writes.indices.randomElement(using: &random),
            case .write(let instance, let value, let known) = writes.remove(at: index),
            store[instance]?.modRevision == known, !(mayFail && chance(30))
        else { return }
        #expect(value.component == store[instance]?.preflight.component)
        #expect(value.result?.hasPassed != true || value.component.command == "good", "another order's result")
        put(value, for: instance)
    }

    mutating func step() {
        switch Int.random(in: 0..<100, using: &random) {
        case 0..<6: changeOrder()
        case 6..<8: (plan, inbox, running, cancelled) = (PreflightPlan(), [.orders(store)], [:], [])
        case 8..<10: inbox += [.orders([:]), .orders(store)]
        case 10..<30: endAttempt(mayFail: true)
        case 30..<50: deliverWrite(mayFail: true)
        case 50..<65: now = now + .milliseconds(Int.random(in: 1...3_000, using: &random))
        default: think()
        }
    }

    /// Lets time pass only as far as the plan asks.
    mutating func settle() {
        for _ in 0..<30 {
            think()
            while !running.isEmpty { endAttempt(mayFail: false) }
            while !writes.isEmpty { deliverWrite(mayFail: false) }
            if inbox.isEmpty { now = max(now, plan.nextWake ?? now) }
        }
    }
}

@Suite struct PreflightTests {
    @Test(arguments: UInt64(1)...40)
    func everyOrderGetsItsOwnResultAndThenTheStoreRests(seed: UInt64) {
        var world = PreflightWorld(seed: seed)
        for _ in 0..<500 { world.step() }
        world.settle()
        world.settle()
        for preflight in world.store.values.map(\.preflight) {
            let isGood = preflight.component.command == "good"
            #expect(preflight.result?.hasPassed == isGood && (preflight.result?.lastingFailure == nil) == isGood)
        }
        let revision = world.revision
        world.settle()
        #expect(world.revision == revision)
    }
}
