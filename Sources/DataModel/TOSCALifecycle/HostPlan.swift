import LaunchRecords
import TOSCAModel

/// Everything that one host has to do. It holds no line numbers, so an edit elsewhere in a template leaves it equal.
public struct HostPlan: Record {
    /// One step towards a started node.
    public struct Step: Record {
        public enum Kind: String, Codable, Sendable { case create, configure, start }
        /// Unique in the template: `create of web`.
        public var name: String
        public var node: String
        public var kind: Kind
        public var script: Script?
        /// The steps of other hosts that come first, by host.
        public var awaits: [String: [String]] = [:]

        public init(name: String, node: String, kind: Kind, script: Script?) {
            (self.name, self.node, self.kind, self.script) = (name, node, kind, script)
        }
    }

    /// This host's end of a relationship. Its scripts run once for each instance of the other end.
    public struct End: Record {
        public var relationship: String
        public var isSource: Bool
        public var node: String
        public var otherNode: String
        public var otherHost: String
        public var add: Script?
        public var change: Script?
        public var remove: Script?
        /// Whether either end has scripts. Only then do the hosts keep links.
        public var keepsLinks = false

        public init(relationship: String, isSource: Bool, node: String, otherNode: String, otherHost: String) {
            (self.relationship, self.isSource, self.node) = (relationship, isSource, node)
            (self.otherNode, self.otherHost) = (otherNode, otherHost)
        }
    }

    /// This host's part in a task of a workflow.
    public struct Activity: Record {
        public enum Kind: Record {
            case call
            /// `Standard.start` and `Standard.stop`, which also begin and end the supervision of the node's service.
            case start, stop
            case setState(String)
            case filter(Check)
            case precondition(Check)
        }

        public var node: String
        public var kind: Kind
        /// The script of a check has only inputs.
        public var script: Script?

        public init(_ kind: Kind, on node: String, script: Script? = nil) {
            (self.kind, self.node, self.script) = (kind, node, script)
        }
    }

    public var format = LifecycleLayout.plainFormat
    /// A part of one order of all hosts' steps, so hosts never wait for each other in a circle.
    public var steps: [Step] = []
    public var ends: [End] = []
    /// By node.
    public var stops: [String: Script] = [:]
    public var deletes: [String: Script] = [:]
    /// The names of the component's ports.
    public var ports: [String] = []
    /// The path of a symbolic link to each volume, by the volume's name.
    public var mounts: [String: String] = [:]
    /// The containers that this host deals with. They have no runner, so their bindings stand in for their records.
    public var containers: [String] = []
    /// By ``Workflow/Task/id``; nil if no workflow uses the host.
    public var activities: [String: Activity]?

    public init() {}

    /// The hosts whose values or progress it reads.
    public var hostsRead: Set<String> {
        Set(scripts.flatMap(\.sources).flatMap(\.hosts) + steps.flatMap(\.awaits.keys))
    }

    public var hasPlaybooks: Bool { scripts.contains { $0.playbook != nil } }

    private var scripts: [Script] {
        var scripts = steps.compactMap(\.script) + Array(stops.values) + Array(deletes.values)
        scripts += ends.flatMap { [$0.add, $0.change, $0.remove] }.compactMap { $0 }
        return scripts + (activities ?? [:]).values.compactMap(\.script)
    }
}

/// An operation that a shell or Ansible performs.
public struct Script: Record {
    /// The parts that only a playbook has.
    public struct Playbook: Record {
        /// The files and folders that are put beside it, each under its last name.
        public var beside: [String] = []
        /// The outputs that it must set.
        public var required: [String] = []
        /// For a `delete`: the text files of its dependencies by their paths, for the same reason as ``Script/content``.
        public var contents: [String: String] = [:]

        /// The input with the list of texts that its log must not show.
        public static let secretsInput = "MEGAM_SECRETS"

        public init() {}
    }

    /// nil for a shell script.
    public var playbook: Playbook?
    /// A path among the component's files; nil if there is only something to copy.
    public var file: String?
    /// The shell and its options.
    public var shell: [String] = []
    /// The content of a `delete`, which may have to run after an update has removed its file.
    public var content: String?
    /// Covers the file and the artifacts that it uses.
    public var digest = ""
    /// The files to copy first, by their destination.
    public var copies: [String: String] = [:]
    public var inputs: [String: Formula] = [:]
    /// The exported variable or `set_stats` entry that each value is taken from, by the value's key.
    public var outputs: [String: String] = [:]
    public var timeoutSeconds: Int32

    public init(timeoutSeconds: Int32) { self.timeoutSeconds = timeoutSeconds }

    /// The sources of all its inputs.
    public var sources: [Formula.Source] { inputs.values.flatMap(\.sources.values) }

    /// Whether a run of `other` is as good as a run of this script.
    func acts(like other: Script) -> Bool {
        var other = other
        other.timeoutSeconds = timeoutSeconds
        return other == self
    }
}
