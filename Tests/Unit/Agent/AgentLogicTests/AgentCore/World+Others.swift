import LaunchModel

@testable import AgentCore

/// Another agent that is the world's node too, and a store that is restored.
extension World {
    /// The agent finds another lease in the node's key, and saves that before it tells the plan.
    mutating func meetRival(_ standing: Standing) {
        guard plan != nil, !isRegistered else { return }
        if savedStanding != .duplicate { savedStanding = standing }
        inbox.append(.standing(savedStanding))
    }

    /// Checks the effects that the plan has returned for these events.
    mutating func checkStanding(_ events: [Event], _ effects: [Effect]) {
        for event in events {
            if case .standing(let standing) = event { toldStanding = standing }
            if case .assignments = event { toldStanding = .sole }
        }
        let standing = toldStanding
        check(standing == .sole || effects.starts.isEmpty, "\(effects.starts) start on a \(standing) node")
    }

    /// The other agent stays, and this one is restarted without a store. In the end nothing runs here.
    mutating func stayDuplicate() {
        startAgent()
        unregister()
        meetRival(.duplicate)
        if chance(50) { killAgent() }
        startAgent()
        for _ in 0..<12 {
            pass(.seconds(10))
            think()
            while !quick.isEmpty { doQuick(mayFail: false) }
            while !slow.isEmpty { doSlow(mayFail: false) }
        }
        let living = Self.instances.flatMap { self.living($0) }
        check(living.isEmpty, "\(living) live on a duplicate")
    }

    /// The store returns with an earlier generation of each assignment.
    mutating func restoreStore() {
        unregister()
        for case (let instance, .assigned(let token, var assignment)) in assigned {
            assignment.generation /= 2
            assigned[instance] = .assigned(token: token, assignment)
        }
    }
}
