import LaunchModel
import LocalNode

/// Everything that the tasks of a ``NetworkService`` share.
struct NetworkKnowledge {
    /// A new node has this long for its first handshakes, before all others rewrite their records.
    static let grace = Duration.seconds(20)

    var state = NetworkState()
    /// Whether the state is the store's or the disk's.
    var isKnown = false
    var residents: [InstanceID: LocalInstance] = [:]
    /// The organisations for which this agent has called out.
    var callers: Set<IsolatedCaller> = []
    /// Counts the admissions, and those of them that the kernel has.
    var admitted = 0, installed = -1
    var isLookDue = true
    /// The tunnel is checked more often until then, because handshakes are under way.
    var isEagerUntil = ContinuousClock.now
    /// The nodes without a handshake.
    var unanswering: [String] = []
    var report = NetworkReport(settings: NetworkSettings())

    var isOn: Bool { state.settings != NetworkSettings() }
    var isEnforced: Bool { state.settings.privateNetwork == .on || state.settings.walls == .on }
    /// Whether the kernel needs attention: a feature is on, or its removal has failed.
    var isAtWork: Bool { isOn || report.filterProblem != nil || report.tunnelProblem != nil }

    /// The reason why a run must not start, since its ports or its traffic would lie open.
    var obstacle: String? {
        let lacksTunnel = state.settings.privateNetwork == .on && state.ownKey == nil
        return isEnforced ? report.filterProblem ?? (lacksTunnel ? report.tunnelProblem : nil) : nil
    }

    /// Gives a new run its ports, except those of another organisation's run.
    ///
    /// - Parameter open: the instances that have a run.
    mutating func admit(_ run: LocalInstance, as instance: InstanceID, beside open: Set<InstanceID>) throws(AgentError)
    {
        var new = run
        for (other, resident) in residents where other != instance {
            let shared = resident.ports.intersection(new.ports)
            guard let port = shared.min() else { continue }
            if resident.tag == new.tag || !open.contains(other) {
                residents[other]?.giveUp(shared)
            } else if isEnforced {
                throw AgentError("another instance of this node has the port \(port); choose another, or write auto")
            } else {
                new.giveUp(shared)
            }
        }
        residents[instance] = new
        admitted += 1
    }

    /// Takes the result of an installation, and keeps what the ``PeerInquiry`` has found meanwhile.
    mutating func note(_ new: NetworkReport, answering: Set<String>, after admissions: Int) {
        let mode = new.settings.privateNetwork
        unanswering = state.nodes.keys.filter { name in
            mode != .off && state.proved[name].map { answering.contains($0.key) } != true
        }.sorted()
        // When the mode `preview` begins, report all nodes without a handshake as silent until the store has said which are
        // alive. An empty list would suggest that every peer answers.
        let beginsPreview = report.settings.privateNetwork == .off && mode == .preview
        let silent = beginsPreview ? unanswering.forReport : mode == .off ? nil : report.silent
        (report, installed) = (new, admissions)
        report.silent = silent
    }
}

extension Array {
    /// Its start; nil if it is empty.
    var forReport: Self? { isEmpty ? nil : Array(prefix(NetworkReport.longestList)) }
}
