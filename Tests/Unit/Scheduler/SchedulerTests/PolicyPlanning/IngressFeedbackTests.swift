import AssemblyFile
import Feedback
import LaunchModel
import PolicyPlanning
import Testing

@Suite struct IngressFeedbackTests {
    private func frame(_ second: Int64, _ subject: String, token: Int64 = 1, _ metrics: [String: Double]) -> Frame {
        Frame(time: second * 1_000, spanMilliseconds: 1_000, samples: [subject: Sample(token: token, metrics)])
    }

    /// Returns the count after a minute in which each of two instances gets these requests through each door.
    private func count(requests: [String: Double], doors: Set<String>) throws -> Int {
        let rule = "{metric: route-requests, target: 10, minimum: 1, maximum: 9, window: 5s, grace: 0s}"
        let text = """
            {name: a, components: {web: {command: x, count: 2, ports: [http], routes: a.test}},
             policies: {p: {components: [web], scale: \(rule)}}}
            """
        var controller = PolicyController(try AssemblyFile.read(Array(text.utf8), file: "f"))
        var (windows, situation) = (Windows(), Situation(steering: Steering(launch: 1)))
        windows.doors = doors
        let (instances, interests) = (
            controller.specification.instances, ["a.web": try #require(controller.interests["web"])]
        )
        for instance in instances {
            let assignment = Assignment(
                instance: instance, launch: 1, generation: 1, run: true,
                component: controller.specification.components[0])
            situation.instances[instance] = .init(node: "n1", token: 1, assignment: assignment, report: nil)
        }
        for second: Int64 in 1...60 {
            func add(_ node: String, suffix: String, _ metrics: [String: Double]) {
                var frame = Frame(time: second * 1_000, spanMilliseconds: 1_000, samples: [:])
                for instance in instances { frame.samples["\(instance)\(suffix)"] = Sample(token: 1, metrics) }
                windows.add(frame, from: node, interests: interests)
            }
            add("n1", suffix: "", ["healthy": 1])
            for (node, value) in requests { add(node, suffix: ".door", ["route-requests": value]) }
            let steering = controller.steer(situation, feedback: windows, now: Timestamp(milliseconds: second * 1_000))
            if let count = steering?.counts["web"] { return count }
        }
        return 2
    }

    @Test func doorsAddUpAndOnlyAllOfThemProveThatFewerInstancesWouldDo() throws {
        #expect(try count(requests: ["d1": 10, "d2": 10, "liar": 500], doors: ["d1", "d2"]) == 4)
        #expect(try count(requests: ["d1": 1, "d2": 1], doors: ["d1", "d2"]) == 1)
        #expect(try count(requests: ["d1": 1], doors: ["d1", "d2"]) == 2)
        #expect(try count(requests: [:], doors: []) == 2)
    }

    @Test func aRecordingHasTheDoorsFiguresInTheSamplesOfTheirRuns() {
        let figures = ["route-requests": 3.0, "route-latency": 7]
        let frames = [
            "n1": [frame(10, "a.web.0", ["cpu": 1]), frame(20, "a.web.0", ["cpu": 1])],
            "d1": [frame(10, "a.web.0.door", figures), frame(20, "a.web.0.door", token: 2, figures)],
            "d2": [frame(10, "a.web.0.door", figures)], "liar": [frame(10, "a.web.0.door", figures)],
        ]
        let joined = IngressFeedback.joined(frames, doors: ["d1", "d2"])
        let found: [[String: Double]?] = (joined["n1"] ?? []).map { $0.samples["a.web.0"]?.metrics }
        #expect(found == [["cpu": 1, "route-requests": 6, "route-latency": 7], ["cpu": 1]])
        #expect(joined["d1"]?.first?.samples.isEmpty == true)
    }
}
