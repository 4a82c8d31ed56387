import LaunchModel
import Testing

@testable import Operations

@Test(arguments: [(Report.State.running, Int64(500)), (.completed, 0)])
func aCompletedJobUsesNoResourcesOfItsNode(state: Report.State, millicores: Int64) {
    let slot = Slot(instance: InstanceID(assembly: "shop", component: "migrate", index: 0), node: "n1")
    let job = ComponentSpecification(
        name: "migrate", command: "true", requirements: Requirements(resources: Resources(millicores: 500)))
    let node = NodeRecord(name: "n1", address: "a", agentAddress: "a:1", capacity: Resources(), version: "1")
    let assignment = Assignment(instance: slot.instance, launch: 1, generation: 1, run: true, component: job)
    var inventory = Inventory()
    inventory.nodes["n1"] = Stored(value: node, createRevision: 1, modRevision: 1)
    inventory.assignments[slot] = Stored(value: assignment, createRevision: 2, modRevision: 2)
    inventory.reports[slot] = Report(token: 2, generation: 1, state: state, since: .now)
    #expect(NodeList(inventory).nodes.map(\.used.millicores) == [millicores])
}
