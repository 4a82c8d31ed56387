import CloudModel

/// One run of a creator over a cluster's record. Deadlines count within the run, so a long interruption fails nothing.
package struct ClusterProgress: Sendable {
    /// The result of a step.
    package enum Finding: Sendable {
        case done
        case planned(ClusterRecord.Plan, ShellKeys)
        case prepared(Delegation?, address: String?)
        /// The cloud's list, or the one machine that it has just made.
        case machines([CloudMachine])
        case hostKey(String)
        case report(GrowthReport)
        case login(link: String, authority: String)
        case console(String)
        /// The cluster has stopped its pools, and has named the id in its store.
        case stoodDown(CloudOwner?)
        case problem(BuildProblem)
    }

    /// The longest wait for a cloud to delete things.
    private static let deletionSeconds = 900
    /// The longest wait for a step that should succeed at once.
    private static let briefSeconds = 30

    package private(set) var record: ClusterRecord
    /// Whether the cloud may have created the first machine without the creator receiving the answer. The creator then lists
    /// the machines instead of creating another.
    package private(set) var isInDoubt: Bool
    /// The passing problem that made the last step wait.
    package private(set) var obstacle: BuildProblem?

    private let habits: CloudTiming
    /// Somebody may have launched on the cluster while its creator was interrupted. A failure then deletes nothing.
    private var mayBeInUse: Bool
    private var stepBegan = Duration.zero
    private var now = Duration.zero
    /// Since when the cloud's lists have been empty or, while `isInDoubt`, have lacked the first machine.
    private var emptySince: Duration?

    package init(_ record: ClusterRecord, habits: CloudTiming) {
        self.record = record
        self.habits = habits
        self.record.blocker = nil
        isInDoubt = record.step == .creating && record.plan?.isUnprepared != true
        mayBeInUse = [.growing, .loggingIn].contains(record.step)
        // Repeat the step `growing`, because its report says whether somebody uses the cluster by now.
        if record.step == .loggingIn { self.record.step = .growing }
    }

    /// Whether the run is over, because the work is done or blocked.
    package var hasEnded: Bool { record.step.isFinal || record.blocker != nil }

    /// Takes the finding of the record's step, and returns the pause before the next one. Save the record first.
    ///
    /// - Parameter time: since the start of the run.
    package mutating func advance(by finding: Finding, at time: Duration) -> Duration {
        let before = record.step
        let wasUnprepared = record.plan?.isUnprepared
        now = time
        obstacle = nil
        if case .problem(let problem) = finding { meet(problem) } else { accept(finding) }
        guard record.step == before, record.plan?.isUnprepared == wasUnprepared, !hasEnded else {
            stepBegan = time
            emptySince = nil
            return .zero
        }
        let asksCloud = [.checking, .creating, .booting, .discarding, .deleting, .cleaning].contains(before)
        return .seconds(asksCloud ? max(1, habits.pollSeconds) : 1)
    }

    private var isOverdue: Bool {
        let patience = record.order.patienceSeconds
        let seconds =
            switch record.step {
            case .checking: min(patience, Self.briefSeconds)
            case .handingOver, .loggingIn: min(patience, 4 * Self.briefSeconds)
            case .creating, .booting: patience + habits.listingDelaySeconds
            // Wait longer than the engine does, so that the engine's failure, which names the reason, arrives before this
            // timeout.
            case .growing: 2 * patience + habits.listingDelaySeconds + 4 * Self.briefSeconds
            case .deleting, .cleaning: Self.deletionSeconds + habits.listingDelaySeconds
            default: patience
            }
        return now - stepBegan >= .seconds(seconds)
    }

    private mutating func accept(_ finding: Finding) {
        switch (record.step, finding) {
        case (.checking, .planned(let plan, let keys)):
            record.plan = plan
            record.keys = keys
            record.step = .creating
        case (.creating, .prepared(let delegation, let address)):
            record.delegation = delegation
            record.address = address
            record.plan?.isUnprepared = nil
            isInDoubt = false
        case (.creating, .machines(let machines)): findFounder(among: machines)
        case (.booting, .machines(let machines)): followBoot(in: machines)
        case (.discarding, .done): tryNextZone()
        case (.connecting, .hostKey(let line)):
            record.keys?.ownHost = line
            record.step = .rekeying
        case (.rekeying, .done):
            record.keys?.firstHost = nil
            record.step = .installing
        case (.installing, .done): record.step = .handingOver
        case (.handingOver, .report(let report)):
            mayBeInUse = report.hasAssemblies
            record.step = .growing
        case (.growing, .report(let report)): followGrowth(report)
        case (.loggingIn, .login(let link, let authority)):
            record.link = link
            record.authority = authority
            record.restoration = nil
            record.step = .ready
        case (.diagnosing, .console(let text)):
            record.failure = record.failure?.showing(text)
            record.step = .deleting
        case (.stopping, .done): record.step = .deleting
        case (.stopping, .stoodDown(let owner)):
            record.otherOwner = owner == record.owner ? nil : owner
            record.step = .deleting
        case (.deleting, .machines(let machines)): followDeletion(of: machines)
        case (.cleaning, .done): end()
        default: preconditionFailure("the step \(record.step) has another kind of finding")
        }
    }

    private mutating func findFounder(among machines: [CloudMachine]) {
        if let found = machines.first(where: { $0.name == record.founderName }) {
            record.founder = found
            record.step = .booting
            isInDoubt = false
        } else if staysEmpty() {
            isInDoubt = false
            emptySince = nil
        }
    }

    private mutating func followBoot(in machines: [CloudMachine]) {
        let listed = machines.first { $0.id == record.founder?.id }
        if let listed { record.founder = listed }
        switch listed?.state {
        case .running where record.host != nil: record.step = .connecting
        // EC2 accepts a machine for which it has no capacity and then terminates it, so check the fault and not the state.
        case _ where listed?.fault?.kind == .capacity && hasAnotherZone: record.step = .discarding
        case .stopped, .failed, .deleting, .gone:
            fail(BuildProblem(.died, machine: record.founderName, error: listed?.fault))
        default: if isOverdue { fail(BuildProblem(.neverStarted, machine: record.founderName)) }
        }
    }

    private var hasAnotherZone: Bool { record.fullZones + 1 < record.plan?.zones.count ?? 0 }

    private mutating func tryNextZone() {
        record.fullZones += 1
        record.founder = nil
        record.step = .creating
    }

    private mutating func followGrowth(_ report: GrowthReport) {
        let order = record.order
        record.readyMachines = report.readyMachines
        mayBeInUse = report.hasAssemblies
        if report.readyMachines >= order.machineCount, report.voters >= order.voterCount {
            record.voters = report.machines?.filter(\.isVoter)
            record.doorAddresses = report.addresses
            record.step = .loggingIn
        } else if let problem = report.problem {
            fail(problem)
        } else if isOverdue {
            let counts = "\(report.readyMachines) of \(order.machineCount) machines, \(report.voters) voting"
            let error = report.status.problem ?? report.status.failures.last?.error
            fail(BuildProblem(error == nil ? .incomplete : .cloudFromCluster, detail: counts, error: error))
        } else {
            obstacle = report.status.problem.map { BuildProblem(.cloudFromCluster, error: $0) }
        }
    }

    /// Waits until the cloud's list stays empty. An engine may have ordered a machine just before the engine's own machine
    /// was deleted, and the cloud may list the new one late.
    private mutating func followDeletion(of machines: [CloudMachine]) {
        let left = machines.filter { $0.state != .gone }
        if left.isEmpty {
            if staysEmpty() { record.step = .cleaning }
            return
        }
        emptySince = nil
        if isOverdue { fail(BuildProblem(.notDeleted, detail: left.map(\.name).sorted().joined(separator: ", "))) }
    }

    /// Notes an empty list, and returns whether the lists have been empty for longer than the listing delay.
    private mutating func staysEmpty() -> Bool {
        defer { emptySince = emptySince ?? now }
        return emptySince.map { now - $0 > .seconds(habits.listingDelaySeconds) } ?? false
    }

    private mutating func meet(_ problem: BuildProblem) {
        if record.step == .diagnosing { record.failure?.consoleError = problem.error }
        // Neither step is needed for the deletion, and the machine may be unreachable for good.
        if record.step == .diagnosing || record.step == .stopping {
            record.step = .deleting
            return
        }
        if record.step == .creating, problem.error?.kind == .noAnswer { isInDoubt = true }
        if record.step == .creating, problem.error?.kind == .capacity, !isInDoubt {
            if hasAnotherZone { tryNextZone() } else { fail(problem) }
        } else if problem.isPassing, !isOverdue {
            obstacle = problem
        } else {
            fail(problem)
        }
    }

    private mutating func fail(_ problem: BuildProblem) {
        // A restored cluster shares its id with the lost one's workers, whose disks may be all that is left of some data.
        guard !record.step.isEnding, !mayBeInUse, record.restoration == nil else {
            record.blocker = problem
            return
        }
        record.failure = problem
        let next = record.stepThatEnds
        let isSilent = problem.wantsConsole || (problem.kind == .died && problem.machine == record.founderName)
        switch record.step {
        case .checking: end()
        // The cloud has no machine, but the driver may have made firewall rules, an address or a role.
        case .creating where !isInDoubt && record.fullZones == 0: record.step = .cleaning
        default: record.step = isSilent && next == .deleting ? .diagnosing : next
        }
    }

    private mutating func end() {
        record.step = record.isDestroyOrdered ? .destroyed : .failed
        record.keys = nil
        record.address = nil
        record.voters = nil
        record.founder = nil
        record.readyMachines = 0
    }
}
