import EtcdClient
import Foundation
import LaunchModel
import Operations
import Testing

@testable import MegamCommands

extension TestStore {
    var operations: LaunchStore { LaunchStore(client: client) }

    /// Runs a line, and checks its status, its words, and how many transactions it writes. FILE holds `text`.
    func check(
        _ line: String, _ text: String = "", _ status: CommandStatus = .done, writes: Int64 = 0, says words: String...,
        at place: SourceLocation = #_sourceLocation
    ) async throws {
        let before = try await client.get("x").header.revision
        let outcome = await megam(
            try line.split(separator: " ").map { $0 == "FILE" ? try file("name: a\n" + text) : String($0) })
        let written = try await client.get("x").header.revision - before
        let said = (outcome.output + outcome.errors).split(whereSeparator: \.isWhitespace).joined(separator: " ")
        #expect(
            outcome.status == status && written == writes && words.allSatisfy(said.contains),
            "\(outcome.status), \(written) writes: \(said.prefix(2_000))", sourceLocation: place)
    }

    /// Says, as the engine would, that the current revision of `a` runs.
    func settle() async throws {
        let assembly = try await operations.assembly("a")
        var record = AssemblyRecord(state: .running, since: .now, launch: assembly.launch, generation: 1)
        record.revision = assembly.specification.revisionNumber
        record.settledRevision = record.revision
        try await put(Keys.state("a"), record)
    }

    /// Registers a node of this release with one core.
    func newNode(_ name: String, address: String = "127.0.0.1") async throws {
        var record = NodeRecord(
            name: name, address: address, agentAddress: "127.0.0.1:1", capacity: Resources(millicores: 1_000),
            version: "1")
        record.features = [Feature.revisions.rawValue]
        try await put(Keys.node(name), record)
        try await put(Keys.alive(name), NodePresence(since: .now, pid: 1))
    }

    /// Lets all instances of `a` run on one node.
    func runAll(on node: String) async throws {
        let assembly = try await operations.assembly("a")
        for instance in assembly.specification.instances {
            let component = try assembly.specification.requireComponent(instance.component)
            let assignment = Assignment(
                instance: instance, launch: assembly.launch, generation: 1, run: true, component: component)
            let token = try await client.put(Keys.assignment(node, instance), assignment.json).header.revision
            try await put(
                Keys.report(node, instance), Report(token: token, generation: 1, state: .running, since: .now))
        }
        try await settle()
    }
}

private func web(_ command: String, _ fields: String = "") -> String {
    "components: {web: {command: \(command), \(fields)}}\n"
}

extension WithStore {
    @Test func anUpdateKeepsGivenInputsAndFollowsChangedDefaults() async throws {
        try await withStore { store in
            let body = web("['${x}', '${y}', '${z}']")
            let (first, second) = ("inputs: {x: 1, y: 1, z: }\n" + body, "inputs: {x: 2, y: 2, z: }\n" + body)
            try await store.check("update FILE --input z=7", first, .failed, says: "there is no assembly")
            try await store.check("launch FILE --input x=1 --input z=7", first, writes: 1)
            try await store.check("update FILE", first, says: "on its way to revision 1 already")
            try await store.check("update FILE", second, writes: 1, says: "1 1 7 → 1 2 7", "input x keeps")
            try await store.check("update FILE --reset-input q", second, .usage, says: "no such input")
            try await store.check("update FILE --reset-input x", second, writes: 1, says: "1 2 7 → 2 2 7")
            try await store.check("update FILE", web("b"), writes: 1, says: "inputs.z: 7 → (none)")
        }
    }

    @Test func anAssemblyOfTheFirstReleaseKeepsItsUnknownFieldsWhenItIsChanged() async throws {
        try await withStore { store in
            var old = AssemblySpecification(
                name: "a", inputs: ["x": "7"], components: [.init(name: "web", command: "7")])
            old.components[0].restart.attempts = 3
            try await store.client.put(Keys.specification("a"), Array(#"{"later":1,"#.utf8) + old.json.dropFirst())
            try await store.node("n1")
            try await store.node("n2", isUp: false)
            let same = "inputs: {x: 1}\n" + web("'${x}'", "restart: {attempts: 3}")
            // The first update only stores the file.
            try await store.check("update a --input x=8", "", .failed, says: "give it once with megam deploy")
            try await store.check("update FILE", same, writes: 1, says: "nothing to change")
            try await store.check("update FILE", same, says: "nothing to change")
            try await store.check("plan a --input x=8", says: "7 → 8")
            try await store.check("scale a web=2", writes: 1)
            let revisions = try await store.client.get(.prefix(Keys.revisions("a"))).kvs
            #expect(revisions.map { String(decoding: $0.value, as: UTF8.self).contains("later") } == [true, true])
        }
    }

    @Test func aRollbackPassesOverWhatDidNotRunOrWasTakenBack() async throws {
        try await withStore { store in
            try await store.check("launch FILE", web("typo"), writes: 1)
            try await store.check("update --cancel a", "", .failed, says: "has run yet")
            for command in ["two", "three", "four"] {
                try await store.check("update FILE", web(command), writes: 1)
                try await store.settle()
            }
            try await store.check("update --cancel a", "", .failed, says: "no update of a is under way")
            try await store.check("update FILE", web("five"), writes: 1)
            try await store.check("update --cancel a", writes: 1, says: "restores revision 4")
            try await store.check("update --cancel a", says: "revision 6 already")
            for target in [3, 2] {
                try await store.settle()
                try await store.check("rollback a", writes: 1, says: "restores revision \(target)")
            }
            try await store.check("rollback a", "", .failed, says: "no earlier revision")
            try await store.check("rollback a --to 99", "", .failed, says: "no revision 99")
            try await store.check("history a", says: "1 unfinished", "5 cancelled", "8 current", "three → two")
        }
    }

    @Test func aRepeatedUpdateDoesNotWaitForOneThatIsStuck() async throws {
        try await withStore { store in
            try await store.check("launch FILE", web("b"), writes: 1)
            try await store.client.delete(.prefix(Keys.requests))
            try await store.settle()
            var record = try #require(try await store.operations.assembly("a").record)
            (record.rollout, record.isRolloutStuck) = ("no way back", true)
            try await store.put(Keys.state("a"), record)
            try await store.check("update FILE --wait", web("b"), .assemblyError, says: "is stuck: no way back")
        }
    }

    @Test func aFileSaysWhatItOverrides() async throws {
        try await withStore { store in
            try await store.check("launch FILE", web("b"), writes: 1)
            for wrong in ["web", "web=x", "web=-1", "web=1001", "web=2 web=3"] {
                try await store.check("scale a \(wrong)", "", .usage)
            }
            try await store.check("scale a wep=2", "", .failed, says: "did you mean web?")
            try await store.check("scale a web=3", writes: 1)
            let launch = try await store.operations.revise("a", cause: .policy) {
                $0.policies = [
                    Policy(
                        name: "load", components: ["web"],
                        scale: .init(metric: "cpu", target: 1, minimum: 1, maximum: 5))
                ]
            }.launch
            var steering = Steering(launch: launch)
            (steering.counts, steering.hindrances) = (["web": 5], ["load": "at its maximum"])
            try await store.put(Keys.steering("a"), steering)
            try await store.settle()
            try await store.check(
                "scale a web=2", "", .failed, says: "policy load chooses the count of web, from 1 to 5")
            try await store.check("list", says: "REVISION", "0/5")
            try await store.check("show a", says: "revision 3, policy", "web.4 unplaced", "chosen by policy load")
            try await store.check("why a", says: "policy: load: at its maximum")
            for (line, writes) in [("plan FILE", 0 as Int64), ("update FILE", 1)] {
                try await store.check(
                    line, web("b"), writes: writes, says: "set: 3 becomes 1", "removes policy load", "from 5 to 1")
            }
        }
    }

    @Test func changesAtTheSameTimeAllCount() async throws {
        try await withStore { store in
            try await store.check("launch FILE", web("b"), writes: 1)
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<6 {
                    group.addTask {
                        _ = try await store.operations.revise("a", cause: .scale) { $0.components[0].count += 1 }
                    }
                }
            }
            try await store.check("list", says: "0/7")
            #expect(try await store.operations.requests().compactMap(\.value.revision) == Array(1...7))
        }
    }

    @Test(arguments: [900_000, 1_200_000]) func aSpecificationThatFitsOnlyOnceStillLaunches(bytes: Int) async throws {
        try await withStore { store in
            let large = ComponentSpecification(name: "web", command: String(repeating: "x", count: bytes))
            let launched = try await store.operations.launch(AssemblySpecification(name: "a", components: [large]))
            #expect(launched.warnings.count == 1)
            try await store.check("scale a web=2", "", .failed, says: "a is not changed", "--max-request-bytes")
        }
    }

    @Test func aPlanTellsHowEachInstanceIsReplaced() async throws {
        try await withStore { store in
            try await store.newNode("n1")
            let big = "requirements: {cores: 0.75}"
            try await store.check(
                "plan FILE", web("b", "count: 2, \(big)"),
                says: "web.0 blocked - a launch places all instances or none", "web.1 blocked")
            try await store.check("launch FILE", web("b", big), writes: 1)
            try await store.runAll(on: "n1")
            for (file, words) in [
                (web("b", big), "web.0 keep n1"), (web("c", big), "replace-in-place n1 command no other node"),
                (web("c", "update: {max-unavailable: 0}"), "0 needs a second node"),
                (web("b", "ready-after: 2s"), "ready-after: 1s → 2s components.web.requirements.cores: 0.75 → 0"),
                ("components: {new: {command: b, \(big)}}", "new.0 add n1 web.0 remove n1"),
            ] { try await store.check("plan FILE", file, says: words) }
            try await store.newNode("n2")
            try await store.check("plan FILE", web("b", "env: {myKey: 1}"), says: "replace-beside n1 → n2 env.myKey")
            try await store.check(
                "plan FILE", web("b", "ports: {http: 80}"), says: "in-place", "a fixed port", "ports.http: (none) → 80")
            let spread = web("c", "count: 2") + "policies: {p: {components: [web], spread: node}}"
            try await store.check("plan FILE", spread, says: "web.0 replace-in-place", "harm its spread")
        }
    }

    /// The component has no port, so nothing connects to these addresses.
    @Test func whyTellsOfTheEngineTheBrakeAndLoopback() async throws {
        try await withStore { store in
            try await store.newNode("n1")
            try await store.check("launch FILE", web("b"), writes: 1)
            try await store.runAll(on: "n1")
            try await store.check("why a", says: "no megamd leads")
            try await store.client.put(Keys.engineElection + "/1", "e1")
            try await store.check("why a", says: "runs as wanted")
            try await store.newNode("n2", address: "192.0.2.1")
            try await store.check("why a", says: "announced at 127.0.0.1", "such as n2")
            try await store.check("drain n2", writes: 1)
            try await store.check("move a.web.0", "", .failed, says: "1 is drained")
            for node in ["n1", "n2"] { try await store.client.delete(.key(Keys.alive(node))) }
            let brake = EngineStatus.Brake(since: .now, reason: "all seem dead", nodes: ["n1", "n2"])
            try await store.put(Keys.engineStatus, EngineStatus(leader: "e1", since: .now, brake: brake))
            try await store.check("why a", says: "all seem dead", "its node is lost", "(lost: n1, n2)")
            try await store.check("nodes forget n2", writes: 1)
            #expect(try await store.client.get(.prefix(Keys.drains)).count == 0)
        }
    }

    @Test func aVolumeIsInUseUntilItsRunHasEndedUnlessItIsMissing() async throws {
        try await withStore { store in
            try await store.newNode("n1")
            try await store.check("launch FILE", web("b", "volumes: [d]"), writes: 1)
            try await store.runAll(on: "n1")
            let id = try #require(VolumeRecord.ID("a.web.0:d"))
            var record = VolumeRecord(since: .now, token: 1)
            try await store.put(Keys.volume("n1", id), record)
            try await store.check("plan FILE", web("b"), says: "volume d of web stays")
            try await store.client.delete(.key(Keys.assignment("n1", id.instance)))
            try await store.check("volumes rm \(id)", "", .failed, says: "in use on n1")
            record.isMissing = true
            try await store.put(Keys.volume("n1", id), record)
            try await store.check("volumes rm \(id)", writes: 1)
        }
    }
}
