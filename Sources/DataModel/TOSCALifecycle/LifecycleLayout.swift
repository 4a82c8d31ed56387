import LaunchRecords

/// The paths and format versions of the files that a TOSCA host's runner uses.
public enum LifecycleLayout {
    /// The runner's folder within an instance's working directory.
    public static let folder = ".lifecycle"
    /// ``HostPlan``.
    public static let plan = "\(folder)/plan.json"
    /// ``Journal``.
    public static let journal = "\(folder)/journal.json"
    /// The newest version of plan and journal. A runner refuses newer ones.
    public static let format = 2
    /// The version of those that use neither playbooks nor workflows, which runners of release 0.2 can follow.
    public static let plainFormat = 1

    /// Prefix of an assembly's ``HostRecord``s.
    public static func records(_ assembly: String) -> String { "\(Keys.application(assembly))lifecycle/" }
    /// Prefix of the two kinds of keys below. They describe the last run of a workflow, and have no lease.
    public static func workflow(_ assembly: String) -> String { records(assembly) + "workflow/" }
    /// ``WorkflowOrder``.
    public static func order(_ assembly: String) -> String { workflow(assembly) + "order" }
    /// Prefix of the ``WorkflowProgress`` of each host, which its ``HostRecord/id`` follows.
    public static func progress(_ assembly: String) -> String { workflow(assembly) + "progress/" }
}

/// The times that a stopping runner allows. The component's stop grace covers their sum.
public enum StopPatience {
    /// For the script that runs when the stop arrives.
    public static let scriptSeconds = 10
    /// For other hosts to remove their links to one node.
    public static let peerSeconds = 15
    /// For a node's processes after SIGTERM.
    public static let processSeconds = 10
}
