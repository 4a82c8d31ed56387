import Certificates
import Testing
import Trust

/// Machines that follow the order as a gulpd does, at any pace, and that die and return. It checks every step's safety.
struct ModelCluster {
    struct Gulpd {
        let key: PublicKey
        var isMember: Bool
        var isUp = true
        /// It is down because its turn has restarted it.
        var isRestarting = false
        var storedStage: Stage?
        var runningStage: Stage?
        var erasedRevision: Int64 = 0
        var hasOpenRun = true
        var peerURL = "http://host:2380"
    }

    var machines: [String: Gulpd] = [:]
    var store = ClusterSurvey()
    private(set) var keyrings = 0
    private var revision: Int64 = 1
    private var lastPlainWrite: Int64 = 1

    init(members: Int, proxies: Int) throws {
        for index in 0..<members + proxies {
            let name = index < members ? "m\(index)" : "p\(index - members)"
            machines[name] = Gulpd(key: try PrivateKey().publicKey, isMember: index < members)
        }
        store.plainValues = 3
    }

    var survey: ClusterSurvey {
        var survey = store
        for (index, (name, machine)) in machines.sorted(by: { $0.key < $1.key }).enumerated() {
            if machine.isMember {
                survey.members.append(
                    .init(id: UInt64(index), name: name, peerURLs: [machine.peerURL], answers: machine.isUp))
            } else if machine.isUp {
                survey.standbys.insert(name)
            }
            var node = ClusterSurvey.Node()
            node.isAlive = machine.isUp
            node.labels = ["name": name]
            node.instances = ["a.web.\(index)"]
            node.openRuns = machine.hasOpenRun ? node.instances : []
            survey.nodes[name] = node
        }
        survey.hasCredentials = machines["m0"]?.runningStage != nil
        return survey
    }

    /// Lets one machine take one step.
    mutating func run(_ name: String) {
        guard var machine = machines[name] else { return }
        defer { machines[name] = machine }
        guard machine.isUp else {
            (machine.isUp, machine.isRestarting, machine.runningStage) = (true, false, machine.storedStage)
            return
        }
        guard let order = store.order else { return }
        if machine.runningStage != nil {
            store.stage = store.stage ?? .admitted
            store.admitted[name] = store.admitted[name] ?? Machine(role: .voter, name: name, id: machine.key.id)
            machine.storedStage = store.stage
        }
        var progress = MachineProgress(key: machine.key, stage: machine.runningStage)
        progress.erasedRevision = machine.erasedRevision
        guard store.progress.updateValue(progress, forKey: name) == progress else { return }
        guard let turn = order.turn, turn.machine == name, !progress.hasDone(turn.duty) else {
            if machine.runningStage ?? .admitted >= .encrypted { machine.hasOpenRun = false }
            return
        }
        switch turn.duty {
        case .found:
            keyrings += 1
            machine.storedStage = .admitted
        case .join(let sponsor, let terms):
            guard machines[sponsor]?.isUp == true, machines[sponsor]?.runningStage != nil else { return }
            store.admitted[name] = Machine(role: terms.role, name: name, id: machine.key.id)
            machine.storedStage = store.stage
        case .restart: break
        case .erase: machine.erasedRevision = revision
        }
        #expect(!machines.values.contains { $0.isRestarting }, "two machines restart at once")
        (machine.isUp, machine.isRestarting) = (false, true)
    }

    mutating func writePlainSecret() {
        revision += 1
        lastPlainWrite = revision
        store.plainValues += 1
    }

    mutating func perform(_ step: SecuringPlanner.Step) {
        revision += 1
        switch step {
        case .write(let order):
            if let turn = order.turn, turn.machine != store.order?.turn?.machine {
                #expect(machines.values.allSatisfy { $0.isUp || !$0.isMember }, "a turn begins while a member is down")
            }
            store.order = order
        case .advance(let stage):
            #expect(stage.rawValue == (store.stage?.rawValue ?? 0) + 1)
            #expect(machines.values.allSatisfy { $0.runningStage == store.stage }, "a machine is two stages behind")
            if stage >= .closed {
                #expect(
                    machines.values.allSatisfy { !$0.hasOpenRun && (!$0.isMember || $0.peerURL.hasPrefix("https")) })
            }
            if stage == .secure {
                #expect(store.plainValues == 0 && store.order?.hasFreshJoinURLs == true)
                #expect(machines.values.allSatisfy { !$0.isMember || $0.erasedRevision >= lastPlainWrite })
            }
            store.stage = stage
        case .updateMember(let id, let urls):
            #expect(machines.values.allSatisfy { $0.runningStage == .encrypted })
            machines[machines.keys.sorted()[Int(id)]]?.peerURL = urls[0]
        case .replaceJoinURLs:
            #expect(machines.values.allSatisfy { $0.runningStage == .closed }, "a port is still open")
            store.order?.hasFreshJoinURLs = true
        case .seal:
            store.plainValues = 0
            store.order?.sealedRevision = revision
        case .wait, .refuse, .done: break
        }
    }

    /// Runs the command and all machines in turn, and returns the step that `isLast` accepts, or else the last one.
    mutating func drive(_ planner: SecuringPlanner, until isLast: (SecuringPlanner.Step) -> Bool = { $0 == .done })
        -> SecuringPlanner.Step
    {
        var step = SecuringPlanner.Step.done
        for _ in 0..<300 {
            step = planner.nextStep(survey)
            if isLast(step) { break }
            perform(step)
            for name in machines.keys.sorted() { run(name) }
        }
        return step
    }
}
