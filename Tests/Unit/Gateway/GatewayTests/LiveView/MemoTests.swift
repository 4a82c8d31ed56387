import EtcdAPI
import Foundation
import LaunchModel
import Scheduler
import Testing

@testable import APIHandlers
@testable import EtcdClient

/// A change of a node drops the kept results of the assemblies that it concerns, and no others.
@Suite struct MemoTests {
    private var snapshot = ClusterSnapshot()
    private let web = ComponentSpecification(name: "web", command: "run")

    init() {
        snapshot.apply(.all(Admissions(since: 1, isEnforced: true, roles: [:])))
        for (name, node) in [("a", "n1"), ("b", "n2")] {
            let instance = InstanceID(assembly: name, component: "web", index: 0)
            put(Keys.specification(name), AssemblySpecification(name: name, components: [web]).json)
            put(
                Keys.assignment(node, instance),
                Assignment(instance: instance, launch: 1, generation: 1, run: true, component: web).json)
        }
    }

    private mutating func put(_ key: String, _ value: [UInt8]) {
        let record = Mvccpb_KeyValue.with {
            $0.key = Data(key.utf8)
            $0.value = Data(value)
            $0.createRevision = 1
        }
        #expect(snapshot.apply(KeyValue(record), at: Array(key.utf8)) == nil)
    }

    private mutating func assemblies(concernedBy change: (inout Self) -> Void) -> [String] {
        let before = snapshot.entries
        change(&self)
        return snapshot.entries.filter { $0.value.memo !== before[$0.key]?.memo }.keys.sorted()
    }

    @Test mutating func aPresenceConcernsTheTenantsOfItsNode() {
        let presence = NodePresence(since: .now, pid: 1).json
        #expect(assemblies { $0.put(Keys.alive("n1"), presence) } == ["a"])
        _ = snapshot.apply(
            nil, at: Array(Keys.assignment("n1", InstanceID(assembly: "a", component: "web", index: 0)).utf8))
        #expect(assemblies { $0.put(Keys.alive("n1"), presence) } == [])
    }

    @Test mutating func aWorkersAdmissionConcernsTheTenantsOfItsNode() {
        #expect(assemblies { $0.snapshot.apply(.role(of: "n3", .worker(labels: [:]))) } == [])
        #expect(assemblies { $0.snapshot.apply(.role(of: "n2", .worker(labels: [:]))) } == ["b"])
        #expect(assemblies { $0.snapshot.apply(.role(of: "n3", .voter)) } == ["a", "b"])
    }
}
