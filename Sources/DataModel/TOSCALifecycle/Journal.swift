import LaunchRecords

/// The saved progress of one instance. It must be on disk before an action of the ``HostMachine`` is performed.
public struct Journal: Record {
    /// A script that has begun.
    struct Entry: Record {
        var script: Script
        /// Why it is not done. It is set before the script starts, and cleared by its success.
        var failure: String?
        /// The followed values that it has read.
        var facts: [String: String]
        /// For `start`: it has left a service before, so it fails if it leaves none.
        var hasService = false
    }

    /// A relationship to one instance of the other end.
    struct Link: Record {
        var end: HostPlan.End
        /// The other end as it was, because `remove_target` needs the address of an instance that is gone.
        var peer: HostRecord
        var failure: String?
        var facts: [String: String] = [:]
        /// The outputs of this link's scripts.
        var values: [String: String] = [:]
        /// The keys of those that are JSON.
        var typed: Set<String>?
    }

    /// A node whose `create` has begun.
    struct Created: Record {
        var node: String
        var delete: Script?
    }

    public var format = LifecycleLayout.plainFormat
    /// Changes with `megam start` and with an update. Only then are failed steps tried again.
    var attempt = ""
    /// Whether the host has been ready in this attempt.
    var wasReady = false
    /// By the step's name.
    var entries: [String: Entry] = [:]
    var links: [Link] = []
    var created: [Created] = []
    /// The values that scripts have set.
    var values: [String: HostRecord.Value] = [:]
    /// The instance that stands for each other host, as it was last seen.
    var chosen: [String: HostRecord] = [:]
    /// Its part in the last run of a workflow.
    var workflow: WorkflowProgress?
    /// The ids of the runs before that. A store that was restored may hold one of them again.
    var pastRuns: [String]?

    public init() {}
}

extension HostPlan.End {
    var name: String { "\(isSource ? "source" : "target") of \(relationship)" }
    var otherName: String { "\(isSource ? "target" : "source") of \(relationship)" }
}
