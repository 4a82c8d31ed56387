/// Something that a person can do about a ``Cause``. `megam` prints it as advice, and the web UI offers a button.
public struct NextStep: Record {
    /// A raw value never changes. Later releases add actions, so a switch over them needs a default.
    public enum Action: String, Codable, Sendable, CaseIterable {
        /// An action of another release.
        case other
        case wait, update, start, resume, destroy, move
        case readLogs = "read-logs"
        case readAgentLog = "read-agent-log"
        case readProgramLog = "read-program-log"
        case followEvents = "follow-events"
        case correctFile = "correct-file"
        case cancelUpdate = "cancel-update"
        case relaunch
        case setWanted = "set-wanted"
        case moveWithoutData = "move-without-data"
        case moveWithData = "move-with-data"
        case moveAgain = "move-again"
        case backUp = "back-up"
        case repairBackups = "repair-backups"
        case restoreBackup = "restore-backup"
        case exportVolume = "export-volume"
        case noteLoss = "note-loss"
        case inspectPolicy = "inspect-policy"
        case listen
        case advertiseAddress = "advertise-address"
        case startEngine = "start-engine"
        case upgradeEngine = "upgrade-engine"
        case listNodes = "list-nodes"
        case forgetNode = "forget-node"
        case adoptNode = "adopt-node"
        case startAgent = "start-agent"
        case grantPermission = "grant-permission"
        case useBridge = "use-bridge"
        case freeQuota = "free-quota"
        case raiseQuota = "raise-quota"
        case declareResource = "declare-resource"
        case resetRules = "reset-rules"
        case showPool = "show-pool"
        case changeRoute = "change-route"
        case releaseHost = "release-host"
        case pointHost = "point-host"
        case setDNS = "set-dns"
        case showDomain = "show-domain"
        case setUpAcme = "set-up-acme"
        case addCertificate = "add-certificate"
        case renewCertificate = "renew-certificate"
        case useOwnDomain = "use-own-domain"
        case changeWildcardService = "change-wildcard-service"
        case awaitRateLimit = "await-rate-limit"
        case limitRevisions = "limit-revisions"
        case explain
        case backUpCluster = "back-up-cluster"
        case drillAgain = "drill-again"
        case checkGit = "check-git"
        case pushFix = "push-fix"
        case reclaimStore = "reclaim-store"
        case checkCloud = "check-cloud"
        case openTunnelPort = "open-tunnel-port"
        case openContainerPort = "open-container-port"
        case changeFilter = "change-filter"
        case enableForwarding = "enable-forwarding"
        case reloadEngineRules = "reload-engine-rules"
        case checkFirewalls = "check-firewalls"
        case checkResolver = "check-resolver"
        case restartDoor = "restart-door"
        case restartContainerEngine = "restart-container-engine"
        case listenForRoute = "listen-for-route"

        // Each of these makes a node fit for an instance.
        case addNode = "add-node"
        case awaitOwnMachine = "await-own-machine"
        case restoreNode = "restore-node"
        case restartAgent = "restart-agent"
        case admitNode = "admit-node"
        case endDrain = "end-drain"
        case changePolicy = "change-policy"
        case labelNodes = "label-nodes"
        case changeZone = "change-zone"
        case changeLabels = "change-labels"
        case changeUser = "change-user"
        case upgradeAgent = "upgrade-agent"
        case addContainerEngine = "add-container-engine"
        case freeDisk = "free-disk"
        case lowerCpu = "lower-cpu"
        case lowerMemory = "lower-memory"
        case useRoute = "use-route"
        case useAutomaticPort = "use-automatic-port"

        public init(from decoder: any Decoder) throws {
            self = Self(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .other
        }
    }

    public var action: Action
    public var assembly: String?
    public var instance: InstanceID?
    public var node: String?
    /// The name of a component, a policy, a port, a permission, a quota, a field or an architecture, as the action says.
    public var name: String?
    public var port: Int?
    public var organisation: String?
    /// The number of the incident that gives the advice.
    public var incident: Int?

    public init(
        _ action: Action, assembly: String? = nil, instance: InstanceID? = nil, node: String? = nil,
        name: String? = nil, port: Int? = nil, organisation: String? = nil
    ) {
        self.action = action
        self.assembly = assembly ?? instance?.assembly
        self.instance = instance
        self.node = node
        self.name = name
        self.port = port
        self.organisation = organisation
    }

    /// The advice for a terminal.
    public var text: String {
        let (assembly, name) = (assembly ?? "NAME", name ?? "")
        let lines: [String] = commands.map { (["megam"] + $0).joined(separator: " ") }
        let (command, last) = (lines.first ?? "", lines.last ?? "")
        return switch action {
        case .other: "see a newer megam"
        case .wait: "wait"
        case .update where !name.isEmpty:
            "if it cannot be on an \(name) node, \(lines.joined(separator: " or ")) builds its image again"
        case .update: "fix the application or its file, and run \(lines.joined(separator: " or "))"
        case .start: "\(command) tries again"
        case .resume: command
        case .destroy: "\(command) removes the assembly"
        case .move: "\(command) starts it again elsewhere"
        case .readLogs: "read \(command)"
        case .readProgramLog: "read the warnings in \(name)'s log on \(node ?? "its machine"), and fix their reason"
        case .readAgentLog: "read gulpd's log on \(node ?? "its node") if this lasts"
        case .followEvents: "\(command) follows it"
        case .correctFile: "read \(command), correct the file, and \(lines.dropFirst().joined(separator: " or "))"
        case .cancelUpdate: "\(command) cancels it"
        case .relaunch: "destroy it and launch a valid file"
        case .setWanted: "start, stop or destroy it"
        case .moveWithoutData: "\(command) starts it empty elsewhere"
        case .moveWithData: "\(command) takes them along"
        case .moveAgain: "move it again"
        case .backUp: "fix the cause, and try again with \(command)"
        case .repairBackups: "\(command) sends the lost files again, and deletes the backups that still lack data"
        case .restoreBackup: "\(command) starts it elsewhere from its last backup"
        case .exportVolume: "\(command) saves them, and then \(last) deletes them there"
        case .noteLoss: "\(command) says that you have seen this, and ends the incident"
        case .inspectPolicy: "\(command) shows the figures; \(last) changes the policy"
        case .listen:
            "make it listen on $MEGAM_PORT_\(Names.variable(name)) at its node's address or 0.0.0.0, and check firewalls"
        case .advertiseAddress:
            "start gulpd on \(node ?? "its node") with --agent-advertise-address and an address that other nodes reach"
        case .startEngine: "start megamd"
        case .upgradeEngine: "stop every older megamd, then start new ones"
        case .listNodes: "see \(command)"
        case .forgetNode: "\(command) gives a node up permanently"
        case .adoptNode: "stop its agent, point it at its own store, or \(command)"
        case .startAgent: "start gulpd with --agent on a machine"
        case .grantPermission: "an admin grants it with \(command)"
        case .useBridge: "add `network: bridge` to \(name)"
        case .freeQuota: "scale down or destroy something (\(command) lists the usage)"
        case .raiseQuota: "an admin raises the quota with \(command)"
        case .declareResource: "set \(name) in the file"
        case .resetRules: "an admin replaces them with \(command)"
        case .showPool: "an admin sees more with \(command)"
        case .changeRoute: "change the route in the file"
        case .releaseHost: "its owner or an admin frees an unused one with \(command)"
        case .pointHost: "point the name at the ingress nodes in DNS, and let the internet reach them on port 80"
        case .setDNS: "give the name only the DNS records that \(command) lists"
        case .showDomain: "an admin sees the cloud's answer with \(command)"
        case .setUpAcme: "an admin sets one up with \(command)"
        case .addCertificate: "add a valid one with \(command)"
        case .renewCertificate: "\(command) tries sooner"
        case .useOwnDomain:
            "all users of \(name) share one limit, so use a domain of your own (an admin runs \(command)) and update the assembly"
        case .changeWildcardService: "without a domain, an admin can try \(command)"
        case .awaitRateLimit: "wait for the next try, or add a certificate of your own with \(command)"
        case .limitRevisions: "`keep-revisions: 10` in an assembly's file lets the nodes delete older images and files"
        case .explain: "\(command) has all findings"
        case .backUpCluster: "fix the cause, and try again with \(command)"
        case .drillAgain: "fix the cause, make a new backup, and run \(command)"
        case .pushFix: "push a fix to the repository that \(assembly) follows"
        case .checkGit: "\(command) has the details, and \(last) takes a new token"
        case .reclaimStore: "\(command) drops its history and frees the space"
        case .checkCloud: "\(command) tries the credentials"
        case .openTunnelPort:
            "open UDP port \(port ?? NetworkSettings.port) between these machines, and gulpd's TCP port"
        case .openContainerPort:
            "open UDP port \(port ?? ContainerSubnet.port) between these machines, and remove any rule of "
                + "their own firewalls that drops packets of the interfaces \(ContainerSubnet.overlayPrefix)*"
        case .changeFilter:
            "accept these packets on \(node ?? "the node") before that rule, or remove it unless it is the firewall's default"
        case .enableForwarding:
            "run sysctl -w net.ipv4.ip_forward=1 on \(node ?? "the node"), and correct the file in /etc/sysctl.d that sets 0"
        case .reloadEngineRules: "run podman network reload --all on \(node ?? "the node")"
        case .checkFirewalls: "check the routes and the firewall of \(node ?? "the node"), and its provider's firewall"
        case .checkResolver:
            "check the servers in /etc/resolv.conf on \(node ?? "the node"); a container gets new ones when it restarts"
        case .restartDoor: "run systemctl restart gulp-door on \(node ?? "the node")"
        case .restartContainerEngine: "restart the service of podman or Docker on \(node ?? "the node")"
        case .listenForRoute: "make the program listen on the route's port at 0.0.0.0"
        case .admitNode: "join the others again with gulp-join"
        case .addNode: name.isEmpty ? "add a node" : "add an \(name) node"
        case .awaitOwnMachine: "let a pool with a large enough size make its machine (\(command))"
        case .restoreNode: "bring \(node ?? "the lost ones") back"
        case .restartAgent: "restart gulpd on those that cannot be read"
        case .endDrain: "end the drain (\(command))"
        case .changePolicy: "change policy \(name)"
        case .labelNodes: "give the nodes what policy \(name) goes by"
        case .changeZone: "change requirements.zone"
        case .changeLabels: "change requirements.labels"
        case .changeUser: "run gulpd as root there, or leave out the component's user"
        case .upgradeAgent: "upgrade gulpd" + (node.map { " on \($0)" } ?? "")
        case .addContainerEngine: "name one by gulpd's --agent-container-engine"
        case .freeDisk: "free disk space " + (node.map { "on \($0)" } ?? "(\(command) says where)")
        case .lowerCpu: "lower requirements.cores"
        case .lowerMemory: "lower requirements.memory"
        case .useRoute: "give it a route in place of the fixed port \(port ?? 0)"
        case .useAutomaticPort: "write auto for port \(port ?? 0)"
        }
    }

    /// Joins advice into a sentence. The steps that make a node fit come first, and are alternatives.
    public static func describe(_ steps: [NextStep]) -> String {
        let fixes = steps.filter(\.makesNodeFit).map(\.text)
        let choice = [fixes.dropLast().joined(separator: ", "), fixes.last ?? ""].filter { !$0.isEmpty }
        let all = [choice.joined(separator: " or ")] + steps.filter { !$0.makesNodeFit }.map(\.text)
        return all.filter { !$0.isEmpty }.joined(separator: "; ")
    }

    private var makesNodeFit: Bool {
        switch action {
        case .addNode, .restoreNode, .restartAgent, .endDrain, .changePolicy, .labelNodes, .changeZone, .changeLabels,
            .changeUser, .upgradeAgent, .addContainerEngine, .lowerCpu, .lowerMemory, .useAutomaticPort, .admitNode,
            .awaitOwnMachine, .freeDisk, .useRoute:
            true
        default: false
        }
    }
}
