import LaunchModel
import Scheduler

/// Finds the git sources whose last push has failed, and those that cannot use their repository or their forge.
extension Examination {
    mutating func examineGitSources() {
        for (id, stored) in view.gitSources {
            guard let source = stored.value, source.removedAt == nil, let status = view.gitStatuses[id]?.value else {
                continue
            }
            // Report a failed push only for a launched assembly, because the person who makes the first deployment sees it
            // fail. A failed rollout has an incident of its own.
            if status.launch != nil, let head = status.head, let failure = head.failure {
                let cause = Cause.pushFailed(of: id.assembly, detail: "commit \(head.commit.shortID): \(failure)")
                let finding = Incident.Finding(.pushFailed, id.assembly, cause, organisation: id.organisation)
                add("push/\(id.organisation)/\(id.assembly)", finding, .brief)
            }
            // A source that has never read a commit waits for its deploy key, and the person who made it knows that.
            let ofGit: GitFault? = status.head == nil ? nil : status.fault
            let faults: [GitFault] = [ofGit, status.forgeFault].compactMap { $0 }
            guard let fault = faults.first(where: Self.needsPerson) ?? faults.first else { continue }
            let cause = Cause.gitFailed(of: id.assembly, detail: fault.text)
            let finding = Incident.Finding(.gitFailed, id.assembly, cause, organisation: id.organisation)
            add("git/\(id.organisation)/\(id.assembly)", finding, Self.needsPerson(fault) ? .brief : .slow)
        }
    }

    /// The other faults often end by themselves.
    private static func needsPerson(_ fault: GitFault) -> Bool {
        fault.kind == .denied || fault.kind == .hostKey || fault.kind == .noRef
    }
}
