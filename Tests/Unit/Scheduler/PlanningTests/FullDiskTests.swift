import LaunchModel
import Testing

@testable import Scheduler

@Suite struct FullDiskTests {
    private var world = World()

    private mutating func setDisk(of node: String, isFull: Bool) throws {
        var record = try #require(world.store.value(Keys.node(node), NodeRecord.self))
        record.features = [Feature.revisions.rawValue]
        record.fullDisk = isFull ? FullDisk(path: "/data", lacksInodes: false, capacity: 100, needed: 7) : nil
        world.store.put(Keys.node(node), record)
        world.pass()
    }

    @Test mutating func aLaunchWaitsUntilANodeHasSpace() throws {
        for node in ["n1", "n2"] { try setDisk(of: node, isFull: true) }
        world.launch("a", component(count: 2))
        #expect(world.places == [] && world.reason("a").contains("2 have a full disk"))
        try setDisk(of: "n2", isFull: false)
        #expect(world.places == ["a.web.0 on n2*", "a.web.1 on n2*"])
    }

    @Test(arguments: [(Report.State.running, "n1"), (.starting, "n1"), (.waiting, "n2")])
    mutating func onlyAnInstanceThatCannotStartLeaves(state: Report.State, node: String) throws {
        world.launch("a", component())
        world.report(state)
        try setDisk(of: "n1", isFull: true)
        world.passPreflights()
        world.obey()
        #expect(world.places == ["a.web.0 on \(node)*"])
    }

    @Test mutating func anInstanceWithAVolumeStays() throws {
        for node in ["n1", "n2"] { try setDisk(of: node, isFull: false) }
        var db = component("db")
        db.volumes = [VolumeSpecification(name: "data")]
        world.launch("a", db)
        world.report(.waiting)
        try setDisk(of: "n1", isFull: true)
        #expect(world.places == ["a.db.0 on n1*"])
    }

    @Test mutating func aSuccessorThatCannotStartIsPlacedAgain() throws {
        world.add("n3")
        world.launch("a", component())
        world.report(.running)
        world.store.put(Keys.drain("n1"), Drain(since: Timestamp(milliseconds: 0), by: nil))
        world.pass()
        #expect(world.places == ["a.web.0 on n1*", "a.web.0 on n2*"])
        world.report(.waiting, on: "n2")
        try setDisk(of: "n2", isFull: true)
        world.obey()
        #expect(world.places == ["a.web.0 on n1*", "a.web.0 on n3*"])
    }
}
