/// The constructors of the causes about ingress nodes, certificates and policies.
extension Cause {
    // MARK: Ingress nodes

    package static func waitsForDoors(of run: some PlacedInstance, names: [String], milliseconds: Int64) -> Cause {
        Cause(.waitsForDoors, instance: run.instance, node: run.node, names: names, milliseconds: milliseconds)
    }
    package static func doorsPassedOver(of run: some PlacedInstance, names: [String], milliseconds: Int64) -> Cause {
        Cause(.doorsPassedOver, instance: run.instance, node: run.node, names: names, milliseconds: milliseconds)
    }
    package static func routePasswordRepaired(routes: [String], revision: Int) -> Cause {
        Cause(.routePasswordRepaired, names: routes, revision: revision)
    }
    package static let noDoor = Cause(.noDoor)
    package static func doorFailed(detail: String?) -> Cause { Cause(.doorFailed, detail: detail) }
    package static func routeRefused(name: String, names: [String], because reason: Cause?) -> Cause {
        Cause(.routeRefused, name: name, names: names, because: [reason])
    }
    package static func serverRefused(instance: InstanceID, port: Int, detail: String?) -> Cause {
        Cause(.serverRefused, instance: instance, port: port, detail: detail)
    }
    package static func certificateRefused(name: String?, detail: String?) -> Cause {
        Cause(.certificateRefused, name: name, detail: detail)
    }
    package static func certificateRefused(node: String, name: String?, detail: String?, because reason: Cause?)
        -> Cause
    { Cause(.certificateRefused, node: node, name: name, detail: detail, because: [reason]) }
    package static func doorPortClosed(port: Int) -> Cause { Cause(.doorPortClosed, port: port) }
    package static func doorPortTaken(port: Int, detail: String?) -> Cause {
        Cause(.doorPortTaken, port: port, detail: detail)
    }
    package static func firewallPortClosed(port: Int) -> Cause { Cause(.firewallPortClosed, port: port) }
    package static let entranceFailed = Cause(.entranceFailed)

    // MARK: Host names and their certificates

    package static func hostTaken(name: String) -> Cause { Cause(.hostTaken, name: name) }
    package static func routeTaken(name: String, port: Int?) -> Cause { Cause(.routeTaken, name: name, port: port) }
    package static func routeTaken(name: String, names: [String]?, port: Int?) -> Cause {
        Cause(.routeTaken, name: name, names: names, port: port)
    }
    package static func hostOfPage(name: String?) -> Cause { Cause(.hostOfPage, name: name) }
    package static func hostPointsElsewhere(name: String, names: [String]) -> Cause {
        Cause(.hostPointsElsewhere, name: name, names: names)
    }
    package static func hostPointsNowhere(name: String, names: [String]) -> Cause {
        Cause(.hostPointsNowhere, name: name, names: names)
    }
    package static func certificatePending(name: String, because reason: Cause?) -> Cause {
        Cause(.certificatePending, name: name, because: [reason])
    }
    package static let certificateNeedsDoor = Cause(.certificateNeedsDoor)
    package static func certificateFailed(name: String, count: Int, time: Timestamp?, because reason: Cause?) -> Cause {
        Cause(.certificateFailed, name: name, count: count, time: time, because: [reason])
    }
    package static func certificateMissing(name: String, organisation: String) -> Cause {
        var cause = Cause(.certificateMissing, name: name)
        cause.organisation = organisation
        return cause
    }
    package static func certificateExpiring(name: String, time: Timestamp) -> Cause {
        Cause(.certificateExpiring, name: name, time: time)
    }
    package static func certificateExpired(name: String, time: Timestamp) -> Cause {
        Cause(.certificateExpired, name: name, time: time)
    }
    package static func challengeFailed(detail: String?) -> Cause { Cause(.challengeFailed, detail: detail) }
    package static let acmeNotSetUp = Cause(.acmeNotSetUp)
    package static func acmeUnreachable(detail: String?) -> Cause { Cause(.acmeUnreachable, detail: detail) }
    package static func acmeRefused(detail: String?) -> Cause { Cause(.acmeRefused, detail: detail) }
    package static func acmeRateLimited(detail: String?) -> Cause { Cause(.acmeRateLimited, detail: detail) }
    package static let acmeRateLimited = Cause(.acmeRateLimited)
    package static let acmeInterrupted = Cause(.acmeInterrupted)

    // MARK: Policies

    package static func policyBlocked(policy: String, name: String?, detail: String?) -> Cause {
        Cause(.policyBlocked, policy: policy, name: name, detail: detail)
    }
    package static func policyDecision(policy: String, detail: String?) -> Cause {
        Cause(.policyDecision, policy: policy, detail: detail)
    }
    package static func policyScales(component: String, policy: String, count: Int, total: Int, detail: String?)
        -> Cause
    { Cause(.policyScales, component: component, policy: policy, count: count, total: total, detail: detail) }
    package static func policyRestarts(instance: InstanceID, node: String, policy: String, detail: String?) -> Cause {
        Cause(.policyRestarts, instance: instance, node: node, policy: policy, detail: detail)
    }
    package static func policyReplaces(instance: InstanceID, node: String, policy: String, detail: String?) -> Cause {
        Cause(.policyReplaces, instance: instance, node: node, policy: policy, detail: detail)
    }
    package static func policyGivesUp(instance: InstanceID, node: String, policy: String, detail: String?) -> Cause {
        Cause(.policyGivesUp, instance: instance, node: node, policy: policy, detail: detail)
    }
    package static func policyHealed(instance: InstanceID, node: String, policy: String, detail: String?) -> Cause {
        Cause(.policyHealed, instance: instance, node: node, policy: policy, detail: detail)
    }
    package static func policyWaits(policy: String, name: String, detail: String?) -> Cause {
        Cause(.policyWaits, policy: policy, name: name, detail: detail)
    }
}
