import LaunchModel

/// A reason why a node cannot take an instance.
enum Obstacle {
    case isLost
    case isUnreadable
    case isDraining
    case isExcluded
    case policy(String, PlaceRule)
    /// The node lacks the zone or label that a policy goes by.
    case noPlace(policy: String, by: String)
    case zone(String)
    case label(String)
    case user(String)
    case lacks(Feature)
    case cores(free: Int64, of: Int64)
    case memory(free: Int64, of: Int64)
    case port(Int, holder: InstanceID)

    /// The words for an obstacle.
    struct Wording {
        /// Its place in a sentence that lists several.
        var order: Int
        /// The predicate for one node, and for several.
        var one: String
        var many: String
        var advice: String?

        init(_ order: Int, _ verbs: (one: String, many: String), _ rest: String, advice: String?) {
            self.order = order
            one = "\(verbs.one) \(rest)"
            many = "\(verbs.many) \(rest)"
            self.advice = advice
        }
    }

    var wording: Wording {
        let (be, have, haveAtMost) = (("is", "are"), ("has", "have"), ("has", "have at most"))
        return switch self {
        case .isLost: Wording(0, be, "lost", advice: "bring the lost ones back")
        case .isUnreadable:
            Wording(
                1, ("has a record", "have records"), "that cannot be read",
                advice: "restart gulpd on those that cannot be read")
        case .isDraining: Wording(2, be, "drained", advice: "end the drain (megam drain NODE --cancel)")
        case .isExcluded: Wording(3, have, "it already", advice: nil)
        case .policy(let name, let rule):
            Wording(4, be, "ruled out by policy \(name) (\(rule.kind) by \(rule.by))", advice: "change policy \(name)")
        case .noPlace(let name, let by):
            Wording(5, have, "no \(by), which policy \(name) goes by", advice: "give the nodes a \(by)")
        case .zone(let zone): Wording(6, be, "not in zone \(zone)", advice: "change requirements.zone")
        case .label(let label): Wording(7, ("lacks", "lack"), "label \(label)", advice: "change requirements.labels")
        case .user(let user):
            Wording(
                8, ("cannot", "cannot"), "run it as user \(user)",
                advice: "run gulpd as root there, or leave out the component's user")
        case .lacks(.revisions): Wording(9, have, "an older gulpd", advice: "upgrade gulpd")
        case .lacks(.containers):
            Wording(10, have, "no container engine", advice: "name one by gulpd's --agent-container-engine")
        case .cores(let free, let all):
            Wording(11, haveAtMost, "\(free) of \(all) millicores free", advice: "lower requirements.cores")
        case .memory(let free, let all):
            Wording(
                12, haveAtMost, "\(free >> 20) of \(all >> 20) MiB of memory free", advice: "lower requirements.memory")
        case .port(let port, let holder):
            Wording(
                13, ("has \(holder) on", "have an instance on"), "port \(port)", advice: "write auto for port \(port)")
        }
    }

    /// The free and the whole room, if the obstacle is a lack of room.
    var room: (free: Int64, of: Int64)? {
        switch self {
        case .cores(let free, let all), .memory(let free, let all): (free, all)
        default: nil
        }
    }
}
