/// Why `gulpctl secure` cannot take its next step.
package enum SecuringBlocker: Hashable, Sendable {
    case logins
    case peerTLS
    case alarm
    case objection(MachineProgress.Objection, machine: String)
    case missingPermission(ClusterSurvey.MissingPermission)
    /// The node runs instances, and is neither a member nor a standby.
    case loneAgent(node: String)
    /// The node is not among the chosen machines, but runs instances and could take part.
    case isRunning(node: String)
    /// The node is lost, and instances wait for it.
    case lostNode(String)
    case unknownMachine(String)
    case duplicateName(String)
    /// A member was named as a worker, or is to be left out.
    case isMember(String)
    /// These machines have appeared since the person agreed to the list.
    case unlisted(machines: [String])
    /// The authority has a record that no listed machine accounts for.
    case stranger(String)

    case silent(machines: [String])
    case membersDown([String])
    case membersChanging
    case noSponsor
    case turn(Turn)
    case noCredentials
    case openRuns([String])
    case engineWithoutCredentials(name: String)
}

extension SecuringBlocker: CustomStringConvertible {
    /// The fact, without a remedy.
    package var description: String {
        switch self {
        case .logins: "the store has logins enabled"
        case .peerTLS: "the members use TLS with certificates of your own"
        case .alarm: "the store has an alarm"
        case .objection(.ownCredentials, let machine): "\(machine) has flags for TLS or for a login"
        case .objection(.unusableName, let machine): "\(machine) has no --name that a certificate can carry"
        case .missingPermission(let need): "\(need.component) needs the permission \(need.permission)"
        case .loneAgent(let node): "\(node) runs instances, and its gulpd is neither a member nor a standby"
        case .isRunning(let node): "\(node) runs instances, so it cannot be left out"
        case .lostNode(let node): "\(node) is lost, and has instances"
        case .unknownMachine(let name): "--workers: no member or standby is called \(name)"
        case .duplicateName(let name): "several members are called \(name)"
        case .isMember(let name): "\(name) is a member, so it can neither be a worker nor be left out"
        case .unlisted(let machines): "\(Self.list(machines)) appeared after the machines were listed"
        case .stranger(let name): "a machine was admitted as \(name), but not by this command"
        case .silent(let machines): "no answer yet from \(Self.list(machines))"
        case .membersDown(let names): "no answer from the member \(Self.list(names))"
        case .membersChanging: "the members are changing"
        case .noSponsor: "no member that has the cluster's keys answers"
        case .turn(let turn): "\(turn.machine) has not finished its turn"
        case .noCredentials: "this user has no credentials of the administrator on this machine"
        case .openRuns(let runs): "runs of the open cluster are left: \(Self.list(runs))"
        case .engineWithoutCredentials(let name): "the engine \(name) has no credentials"
        }
    }

    /// The fix that a person can apply.
    package var remedy: String {
        switch self {
        case .logins: "run `gulpctl auth disable` first; users and roles stay, and count again in the secure cluster"
        case .peerTLS, .objection(.ownCredentials, _):
            "the cluster's authority cannot take over from those; go back to plain URLs without such flags first"
        case .alarm: "`gulpctl alarm list` shows it"
        case .objection(.unusableName, _): "give its gulpd a --name of letters, digits, dots, underscores and hyphens"
        case .missingPermission(let need):
            "change the component, or run `megam organisations grant \(need.organisation) \(need.permission)`"
        case .loneAgent(let node):
            "run `megam drain \(node)`, or start its gulpd with --name \(node), --join and self-repair, and without "
                + "--agent-endpoints"
        case .isRunning(let node): "run the command again, and do not name \(node) in --without"
        case .lostNode(let node): "start it, or leave it out by --without \(node)"
        case .unknownMachine: "`gulpctl member voters` lists them"
        case .duplicateName: "give each its own --name"
        case .isMember(let name): "run `gulpctl member demote \(name)` first, or remove it if it is gone"
        case .unlisted: "run the command again, which lists them"
        case .stranger(let name): "revoke it by `megam nodes forget \(name)`"
        case .silent:
            "start or upgrade each gulpd there, and read its log; --without NAME leaves out a proxy that is off"
        case .membersDown, .noSponsor: "start it, or remove it by `gulpctl member remove` and give --without NAME"
        case .membersChanging: "`gulpctl member voters` shows how far that is"
        case .turn(let turn):
            "start its gulpd, and read its log; if it is no member, --without \(turn.machine) leaves it out"
        case .noCredentials: "run the command as root on a voter"
        case .openRuns:
            "an engine replaces them, and `megam why` says what holds it up; jobs and components with `restart: never` "
                + "are left to finish, or to `megam stop` and `megam start`"
        case .engineWithoutCredentials: "run megamd on a voter, and stop this one"
        }
    }

    private static func list(_ names: [String]) -> String {
        names.prefix(8).joined(separator: ", ") + (names.count > 8 ? " and \(names.count - 8) more" : "")
    }
}
