import LaunchModel

@testable import Scheduler

/// Answers the preflights of all simulated agents. The command `absent` never passes.
struct SimulatedPreflights {
    /// No attempt ends, as during a pull that hangs.
    var hangs = false
    /// Failures by chance never use up all attempts, so no good update goes back.
    var isLenient = false
    private var cursor = 0
    private var orders: [String: Preflight.ID] = [:]

    /// - Parameter isFlaky: attempts take a while, and some fail that would pass later.
    mutating func tick(_ store: inout StandaloneStore, _ dice: inout Dice, agents: [SimulatedNode], isFlaky: Bool) {
        for (_, key, change) in store.history[cursor...] {
            if let id = Preflight.ID(key: key) { orders[key] = change == .delete ? nil : id }
        }
        cursor = store.history.count
        for (key, id) in orders.inOrder where agents.contains(where: { $0.name == id.node && $0.link == .up }) {
            guard var order: Preflight = store.value(key), order.result?.hasPassed != true,
                !isFlaky || dice.one(in: 2)
            else { continue }
            var result = Preflight.Result()
            if hangs {
                result.step = "pulling it"
            } else if order.component.command == "absent" || (isFlaky && dice.one(in: 3)) {
                result.failure = Preflight.Failure(.image, "site:2", detail: "manifest unknown")
                result.failures = min(Preflight.attempts - (isLenient ? 1 : 0), (order.result?.failures ?? 0) + 1)
            } else {
                result.hasPassed = true
            }
            guard order.result != result else { continue }
            order.result = result
            store.put(key, order)
        }
    }
}
