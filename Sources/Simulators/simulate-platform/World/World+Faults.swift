@testable import StoreSimulation

extension World {
    /// Begins a fault. It ends by itself after the step's duration.
    func inject(_ step: Step) {
        timeline.count(.faults)
        let duration = step.duration
        faultsEnd = max(faultsEnd, now + duration)
        let targets = step.machines.map(machine)
        switch step.verb {
        case .kill: targets[0].powerOff(for: duration)
        case .killAgent: targets[0].kill(.agent, for: duration)
        case .killEngine: targets[0].kill(.engine, for: duration)
        case .killMember: targets[0].kill(.member, for: duration)
        case .pauseAgent: if let agent = targets[0].agent { scheduler.pause(agent, for: duration) }
        case .pauseEngine: if let engine = targets[0].engine { scheduler.pause(engine, for: duration) }
        case .sicken: if let place = targets[0].place { store.sicken(place, by: step.sickness, for: duration) }
        case .isolate: for other in machines + [laptop] { cut(targets[0], from: other, for: duration) }
        case .cut: cut(targets[0], from: targets[1], for: duration)
        case .loseAnswers: targets[0].losesAnswersUntil = now + duration
        case .loseReplies: laptop.losesAnswersUntil = now + duration
        case .setClock: shiftClock(of: targets[0], by: step.offset, for: duration)
        case .loseCloudAnswers: cloud.losesAnswersUntil = now + duration
        case .killPoolMachine: cloud.liveServers.lazy.compactMap(\.machine).first?.powerOff(for: duration)
        case .emptyBucket: bucket = []
        case .spoilBackups: for index in bucket.indices { bucket[index].content = Backup.spoiled }
        case .compact: store.compact()
        case .crash: run(of: step)?.end(.exited(code: 1), cause: .byItself)
        case .hang: run(of: step)?.hangsUntil = now + duration
        default: preconditionFailure("\(step.verb) is no fault")
        }
    }

    /// Whether no fault has been active for so long that the platform has seen the end of all.
    var isCalm: Bool { now - faultsEnd > .seconds(45) }

    private func run(of step: Step) -> ScriptedRun? {
        liveRuns.first { $0.application == step.application && $0.key.instance.index == step.number }
    }

    private func cut(_ one: Machine, from other: Machine, for duration: Microseconds) {
        guard one !== other else { return }
        network.cut(one, from: other, for: duration)
        if let first = one.place, let second = other.place { store.cut(first, from: second, for: duration) }
    }

    private func shiftClock(of machine: Machine, by offset: Microseconds, for duration: Microseconds) {
        machine.clockError += offset
        scheduler.schedule(after: duration) { machine.clockError -= offset }
    }
}
