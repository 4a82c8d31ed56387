import Feedback
import LaunchModel
import Scheduler
import Testing

@testable import Operations

@Suite struct CheckedInventoryTests {
    private let web = InstanceID(assembly: "shop", component: "web", index: 0)

    /// A voter, a worker that has had the instance, and a worker that has not.
    private var inventory: Inventory {
        var inventory = Inventory()
        for node in ["voter", "former", "liar"] {
            inventory.volumes[node] = [.init(web, name: "data"): VolumeRecord(since: .now, token: 5)]
        }
        inventory.formerAssignments[Slot(instance: web, node: "former")] = FormerAssignment(token: 5)
        let roles: [String: Admissions.Role] = [
            "voter": .voter, "former": .worker(labels: [:]), "liar": .worker(labels: [:]),
        ]
        return inventory.checked(by: Admissions(since: 1, isEnforced: true, roles: roles))
    }

    @Test func aVolumeOfAnInstanceThatAWorkerNeverHadIsForeign() {
        #expect(inventory.data.filter { $0.state == .foreign }.map(\.node) == ["liar"])
    }

    @Test func aWorkersFiguresCountOnlyForItselfAndItsInstances() {
        var recording = Recording()
        let frame = Frame(time: 1, spanMilliseconds: 1, samples: ["\(web)": Sample([:]), Sample.node: Sample([:])])
        for node in ["voter", "former", "liar"] { recording.frames[node] = [frame] }
        #expect(
            inventory.checked(recording).frames.mapValues { $0[0].samples.count } == [
                "voter": 2, "former": 2, "liar": 1,
            ])
    }
}
