import LaunchModel
import Testing

@testable import AgentCore

@Suite struct SecureRunTests {
    private typealias H = PlanHarness

    private func wish(user: String? = nil, granted: Permissions? = nil) -> [InstanceID: DesiredInstance] {
        var assignment = Assignment(
            instance: H.instance, launch: 3, generation: 1, run: true, component: H.component { $0.user = user })
        assignment.permissions = granted
        return [H.instance: .assigned(token: 7, assignment)]
    }

    private func secure(adopting found: [FoundInstance] = []) -> H {
        var h = H()
        h.plan = NodePlan(h.now, keep: .seconds(100), isolates: true)
        _ = h.plan.adopt(found, h.now)
        return h
    }

    private func preparations(_ effects: [Effect]) -> [Preparation] {
        effects.compactMap { if case .prepare(let order) = $0 { order } else { nil } }
    }

    @Test func aRunWaitsForItsPermissionAndSaysWhichOne() {
        var h = secure()
        #expect(h.register(wish(user: "root")).deeds.isEmpty)
        #expect(h.report?.state == .waiting && h.report?.refusals?.map(\.name) == ["root"])
        #expect(h.pass(.seconds(60)).isEmpty)

        #expect(preparations(h.send(.changed(wish(user: "root", granted: [.root])))).map(\.permissions) == [[.root]])
        #expect(h.send(.prepared(H.instance, ports: [:])).starts == [H.run(1)])
        #expect(h.report?.refusals == nil && h.report?.isOpenRun == false)
    }

    @Test func aPermissionThatEndsStopsAPreparationButNoRun() {
        var h = secure()
        _ = h.register(wish(granted: [.metadata]))
        #expect(h.send(.changed(wish(granted: []))).deeds == [.cancelPreparation(H.instance)])
        #expect(preparations(h.send(.prepared(H.instance, ports: [:]))).map(\.permissions) == [[]])
        #expect(h.send(.prepared(H.instance, ports: [:])).starts == [H.run(1)])
        _ = h.started(H.run(1))
        #expect(h.send(.changed(wish(granted: [.metadata]))).deeds.isEmpty)
    }

    @Test func aRunOfTheOpenClusterIsAdoptedAndMarkedUntilItIsReplaced() {
        var open = H()
        let record = open.register(wish()).saved
        #expect(record?.attempt == 1 && open.report?.isOpenRun == nil)

        let run = FoundInstance.Run(key: H.run(1), deadline: nil, stopGrace: .seconds(1), mayLive: true)
        var h = secure(adopting: [FoundInstance(instance: H.instance, record: record, runs: [run])])
        #expect((h.started(H.run(1)) + h.register(wish())).deeds.isEmpty)
        #expect(h.report?.isOpenRun == true)

        let ended = h.send(.ended(H.run(1), h.end(.exited(code: 1))))
        #expect(h.report?.isOpenRun == nil)
        #expect(preparations(ended + h.pass(.seconds(60))).count == 1)
        #expect(h.send(.prepared(H.instance, ports: [:])).starts == [H.run(2)])
        #expect(h.report?.isOpenRun == false)
    }
}
