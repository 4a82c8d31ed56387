import Certificates
import SeededRandom
import Testing
import Trust

@Suite struct SecuringPlannerTests {
    @Test(arguments: 1...24 as ClosedRange<UInt64>)
    func aClusterBecomesSecureWhileMachinesDieAndTheCommandBeginsAnewAtAnyStep(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var cluster = try ModelCluster(members: [1, 3, 5][Int(seed % 3)], proxies: 2)
        let names = cluster.machines.keys.sorted()
        var planner = SecuringPlanner(for: cluster.survey, workers: ["p1"])
        cluster.perform(planner.nextStep(cluster.survey))
        var lateWrites = 2
        for round in 0..<5_000 where cluster.store.stage != .secure {
            let name = names[Int.random(in: names.indices, using: &random)]
            switch Int.random(in: 0..<100, using: &random) {
            case 0..<3 where round < 1_500: cluster.machines[name]?.isUp = false
            case 3 where cluster.store.stage == .closed && lateWrites > 0:
                lateWrites -= 1
                cluster.writePlainSecret()
            case ..<65: cluster.run(name)
            default:
                // Odd seeds interrupt the command at every step, and give it no arguments again.
                if seed % 2 == 1 { planner = SecuringPlanner(for: cluster.survey) }
                cluster.perform(planner.nextStep(cluster.survey))
            }
        }
        #expect(planner.nextStep(cluster.survey) == .done && cluster.keyrings == 1)
        #expect(cluster.store.admitted.filter { $0.value.role == .worker }.map(\.key) == ["p1"])
        #expect(cluster.store.admitted.count == names.count)
    }

    @Test func nothingIsWrittenWhileAPersonMustChangeSomething() throws {
        var survey = try ModelCluster(members: 3, proxies: 1).survey
        let need = ClusterSurvey.MissingPermission(component: "a.web", organisation: "acme", permission: "root")
        survey.hasLogins = true
        survey.missingPermissions = [need]
        survey.members[0].peerURLs = ["https://host:2380"]
        survey.nodes["alone"] = survey.nodes["m0"]
        survey.nodes["off"] = survey.nodes["m0"]
        survey.nodes["off"]?.isAlive = false
        survey.nodes["idle"] = ClusterSurvey.Node()
        let planner = SecuringPlanner(for: survey, workers: ["m1", "nobody"], leavingOut: ["m2", "alone"])
        #expect(
            planner.nextStep(survey)
                == .refuse([
                    .unknownMachine("nobody"), .isMember("m1"), .isMember("m2"), .logins, .peerTLS,
                    .missingPermission(need), .loneAgent(node: "alone"), .lostNode("off"),
                ]))
    }

    @Test func noMachineGetsATurnBeforeAllHaveAnsweredWithoutAnObjection() throws {
        var cluster = try ModelCluster(members: 3, proxies: 1)
        let planner = SecuringPlanner(for: cluster.survey)
        cluster.perform(planner.nextStep(cluster.survey))
        for name in ["m0", "m1", "p0"] { cluster.run(name) }
        #expect(planner.nextStep(cluster.survey) == .wait(.silent(machines: ["m2"])))
        cluster.run("m2")
        cluster.store.progress["p0"]?.objection = .ownCredentials
        #expect(planner.nextStep(cluster.survey) == .refuse([.objection(.ownCredentials, machine: "p0")]))
    }

    @Test func aProxyThatIsOffCanBeLeftOutBeforeOrAfterItsAdmission() throws {
        var cluster = try ModelCluster(members: 1, proxies: 1)
        _ = cluster.drive(SecuringPlanner(for: cluster.survey)) {
            if case .wait(.turn(let turn)) = $0 { turn.duty == .found } else { false }
        }
        cluster.machines["p0"] = nil
        let planner = SecuringPlanner(for: cluster.survey, leavingOut: ["p0"])
        #expect(cluster.drive(planner) == .done && cluster.store.admitted["p0"] == nil)

        cluster = try ModelCluster(members: 1, proxies: 1)
        _ = cluster.drive(SecuringPlanner(for: cluster.survey)) { $0 == .advance(to: .encrypted) }
        cluster.machines["p0"] = nil
        #expect(cluster.drive(SecuringPlanner(for: cluster.survey)) == .wait(.turn(Turn("p0", .restart(.encrypted)))))
        #expect(cluster.drive(SecuringPlanner(for: cluster.survey, leavingOut: ["p0"])) == .done)
    }

    @Test func aWorkerIsAdmittedWithItsLabels() throws {
        var cluster = try ModelCluster(members: 1, proxies: 1)
        let terms = TicketTerms(role: .worker, labels: ["name": "p0"], isForOneUse: true)
        let expected = SecuringPlanner.Step.wait(.turn(Turn("p0", .join(sponsor: "m0", terms: terms))))
        let step = cluster.drive(SecuringPlanner(for: cluster.survey, workers: ["p0"])) { $0 == expected }
        #expect(step == expected)
    }

    @Test func aMachineThatNobodyHasAgreedToStopsTheCommand() throws {
        var cluster = try ModelCluster(members: 1, proxies: 1)
        let planner = SecuringPlanner(for: cluster.survey, workers: ["p0"])
        _ = cluster.drive(planner) { $0 == .advance(to: .closed) }
        var survey = cluster.survey
        survey.standbys.insert("late")
        survey.admitted["forged"] = Machine(role: .voter, name: "forged", id: "1")
        survey.admitted["p0"] = survey.admitted["p0"].map { Machine(role: .voter, name: $0.name, id: $0.id) }
        #expect(
            planner.nextStep(survey) == .refuse([.unlisted(machines: ["late"]), .stranger("forged"), .stranger("p0")]))
        #expect(SecuringPlanner(for: survey).nextStep(survey) == .refuse([.stranger("forged"), .stranger("p0")]))
    }

    @Test func portsStayOpenForAnOldRunAndForAnEngineOrACommandWithoutCredentials() throws {
        var cluster = try ModelCluster(members: 1, proxies: 0)
        let planner = SecuringPlanner(for: cluster.survey)
        _ = cluster.drive(planner) { $0 == .advance(to: .closed) }
        var survey = cluster.survey
        survey.hasCredentials = false
        #expect(planner.nextStep(survey) == .wait(.noCredentials))
        survey.engineWithoutCredentials = "e1"
        #expect(planner.nextStep(survey) == .wait(.engineWithoutCredentials(name: "e1")))
        survey.nodes["m0"]?.openRuns = ["a.job.0"]
        #expect(planner.nextStep(survey) == .wait(.openRuns(["a.job.0"])))
    }
}
