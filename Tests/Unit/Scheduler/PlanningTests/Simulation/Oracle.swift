import LaunchModel

@testable import Scheduler

/// Judges each transaction of an engine by the store before and after it. It shares no code with the planner.
struct Oracle {
    /// An assignment in the store, with the report on the run that it wants.
    struct Seat {
        var node: String
        var token: Int64
        var assignment: Assignment
        var report: Report?

        var instance: InstanceID { assignment.instance }
        var component: ComponentSpecification { assignment.component }
        var isDone: Bool { report?.state == .completed || assignment.notes?.isExcused == true }
        var serves: Bool { assignment.run && report?.state == .running && !isJob }
        var isJob: Bool { component.isJob == true || assignment.notes?.isPresumedJob == true }
    }

    /// No node or run fails, so an engine's stale view cannot excuse a broken promise of availability.
    var isGentle = false
    var doors = SimulatedIngress()
    private(set) var complaints: [String] = []
    private(set) var events: [String] = []
    private var withdrawnAt: [String: Int64] = [:]
    /// The arguments, which identify a version, of the jobs that a rollback has counted as completed.
    private var keptJobs: [String: Set<[String]>] = [:]
    private var completedJobs: Set<InstanceID> = []
    private var (before, after) = (StandaloneStore(), StandaloneStore())
    private var now: Int64 = 0

    mutating func require(_ holds: Bool, _ text: @autoclosure () -> String) {
        if !holds { complaints.append("at \(now) ms: \(text())") }
    }

    mutating func judge(_ step: Step, before: StandaloneStore, after: StandaloneStore, at now: Int64) {
        (self.before, self.after, self.now) = (before, after, now)
        defer { (self.before, self.after) = (StandaloneStore(), StandaloneStore()) }
        for put in step.puts { judge(put: put.key) }
        for case .key(let key) in step.deletes where key.hasPrefix("/app/") { noteWithdrawals(at: key) }
        guard case .assembly(let name) = step.subject else { return }
        if let record: AssemblyRecord = after.value(Keys.state(name)) {
            let kept = record.firstEvent..<record.nextEvent
            let edges = [record.firstEvent - 1, record.firstEvent, record.nextEvent - 1, record.nextEvent]
            let isExact = edges.allSatisfy { kept.contains($0) == (after.entries[Keys.event(name, $0)] != nil) }
            require(isExact && kept.count <= StepDraft.eventsKept, "the events of \(name) are not those on record")
        }
        let wanted: Wanted? = before.value(Keys.wanted(name))
        require(
            !step.deletes.contains(.application(name)) || wanted?.deletesVolumes == true, "nobody wanted /app/ deleted")
        let all = seats(after)
        judgeRoom(all)
        let hasRules =
            before.admissions.isEnforced || before.entries[Keys.rules(of: before.organisation(of: name))] != nil
        if hasRules { judgeRules(of: name, old: seats(before), new: all, before: before) }
        let (old, new) = (seats(before, of: name), all.filter { $0.instance.assembly == name })
        completedJobs.formUnion(old.filter(\.isDone).map(\.instance))
        completedJobs = completedJobs.filter { job in all.contains { $0.instance == job } }
        guard let goal = before.goal(name), let wanted, wanted.state != .destroyed else { return }
        if before.lastChange(name)?.restores != nil {
            keptJobs[name, default: []].formUnion(new.filter(\.isDone).map(\.component.arguments))
        }
        for seat in new { judge(seat, old: old, new: new, goal, wanted) }
        for seat in old where seat.serves && wanted.state == .running { judgeEnd(of: seat, old: old, new: new, goal) }
    }

    private func seats(_ store: StandaloneStore, of name: String? = nil) -> [Seat] {
        store.assigned.compactMap { key, place in
            guard name ?? place.instance.assembly == place.instance.assembly,
                let assignment: Assignment = store.value(key),
                let token = store.entries[key]?.createRevision
            else { return nil }
            let report: Report? = store.value(Keys.report(place.node, place.instance))
            let isAbout = report?.token == token && report?.revision == assignment.revision
            let isCurrent =
                report?.restart == assignment.restart
                && report?.boundVersion ?? 0 >= assignment.notes?.restartingVersion ?? 0
            return Seat(
                node: place.node, token: token, assignment: assignment,
                report: isAbout && (isCurrent || report?.state == .completed) ? report : nil)
        }
    }

    private mutating func judgeRoom(_ all: [Seat]) {
        for (node, seats) in Dictionary(grouping: all.filter { !$0.isDone }, by: \.node) {
            let taken = seats.reduce(0) { $0 + $1.component.requirements.resources.millicores }
            let ports = seats.flatMap(\.component.fixedPorts)
            let record: NodeRecord? = after.value(Keys.node(node))
            require(
                taken <= record?.capacity.millicores ?? 0 && Set(ports).count == ports.count, "\(node) is overbooked")
        }
        for (instance, seats) in Dictionary(grouping: all, by: \.instance) {
            let most = seats.contains { $0.component.onDisconnect == .stop || $0.component.hasVolumes } ? 1 : 2
            require(seats.count <= most, "\(instance) is assigned to \(seats.map(\.node))")
        }
    }

    /// Judges an assignment that is new or has a new version.
    private mutating func judge(_ seat: Seat, old: [Seat], new: [Seat], _ goal: AssemblySpecification, _ wanted: Wanted)
    {
        let (instance, own) = (seat.instance, old.filter { $0.instance == seat.instance })
        guard !seat.isDone,
            !own.contains(where: { $0.token == seat.token && $0.assignment.revision == seat.assignment.revision })
        else { return }
        let isChange = !own.contains { $0.component.runsLike(seat.component) }
        let isRestoring = before.lastChange(goal.name)?.restores != nil
        require(
            isChange || !own.contains { $0.token == seat.token }, "\(instance) is replaced although it is unchanged")
        require(isChange || !own.contains(where: \.isDone), "\(instance) was done, and runs again")
        require(!isChange || !isRestoring || !completedJobs.contains(instance), "a rollback runs \(instance) again")
        if seat.component.hasVolumes, wanted.moves?["\(instance)"]?.withoutData != true {
            let home = own.first?.node ?? before.newestData(of: instance) ?? seat.node
            let hasOriginal =
                seat.component.hasCopies
                && old.contains { $0.instance != instance && $0.serves && $0.report?.isPrimary == true }
            require(
                home == seat.node || seat.component.sharesVolumes || hasOriginal,
                "\(instance) leaves its data on \(home)")
            let ids = Set(seat.component.volumeIDs(of: instance))
            // A moved group is split until its last member has left.
            for other in new
            where !other.isDone && seat.assignment.seed == nil
                && !ids.isDisjoint(with: other.component.volumeIDs(of: other.instance))
            {
                require(other.node == seat.node, "\(instance) and \(other.instance) share a volume on two nodes")
            }
        }
        if wanted.state == .running {
            judgePreflight(of: seat, replacing: own, new: new, isTrial: isChange && !isRestoring)
        }
        guard isChange, own.contains(where: \.serves) else { return }
        for other in new where seat.component.prerequisites.contains(other.instance.component) {
            require(
                !goal.instances.contains(other.instance) || goal.isCurrent(other.assignment),
                "\(instance) is updated before \(other.instance)")
        }
        guard isGentle, !isRestoring else { return }
        for job in goal.components where job.isJob == true && seat.component.prerequisites.contains(job.name) {
            let done = Set(new.filter { $0.instance.component == job.name && $0.isDone }.map(\.instance))
            require(done.count >= job.count, "\(instance) is updated before its job has completed")
        }
        let siblings = new.filter {
            $0.instance.component == instance.component && goal.instances.contains($0.instance)
        }
        let hit = siblings.filter { !$0.serves && !$0.isDone && $0.component.runsLike(seat.component) }
        require(
            hit.count <= max(1, seat.component.update?.maxUnavailable ?? 1), "\(instance) goes beyond max-unavailable")
    }

    /// A healthy run makes way only after a passed preflight, and a new version starts beside it only after one.
    private mutating func judgePreflight(of seat: Seat, replacing own: [Seat], new: [Seat], isTrial: Bool) {
        guard own.count == 1, let old = own.first, old.serves,
            isTrial || !new.contains(where: { $0.instance == old.instance && $0.token == old.token && $0.serves })
        else { return }
        // A stand-in that serves the new version on the same node has proved more than a preflight.
        let standIns = new.filter { $0.assignment.notes?.standsIn == true && $0.node == seat.node && $0.serves }
        if standIns.contains(where: { $0.component.runsLike(seat.component) }) { return }
        let order: Preflight? = before.value(Preflight.ID(seat.instance, on: seat.node).key)
        require(
            order?.result?.hasPassed == true && order?.component.runsLike(seat.component) == true,
            "\(seat.instance) is replaced without a preflight")
    }

    /// Judges the end of a healthy run, if the transaction ends it.
    private mutating func judgeEnd(of seat: Seat, old: [Seat], new: [Seat], _ goal: AssemblySpecification) {
        let own = new.filter { $0.instance == seat.instance }
        let same = own.first { $0.token == seat.token }
        let rules: OrganisationRules? = before.value(Keys.rules(of: before.organisation(of: goal.name)))
        // A quota may leave no capacity for the new run beside the old one.
        let mayPause =
            rules?.quota ?? Quota() != Quota() && goal.component(seat.instance.component)?.update?.maxUnavailable != 0
        let isProven =
            mayPause || own.allSatisfy { $0.component.command != "lucky" || seat.component.command == "lucky" }
        require(
            isProven || !isGentle || same != nil || seat.component.stopsFirst || seat.component.restart.when != .always,
            "\(seat.instance) is given up for a run that does not stay healthy")
        guard isGentle, same?.serves != true,
            same?.assignment.restart ?? seat.assignment.restart == seat.assignment.restart
        else { return }
        if same == nil, !mayPause, goal.instances.contains(seat.instance), !seat.component.stopsFirst,
            seat.component.restart.when == .always
        {
            require(
                own.contains { $0.serves || $0.assignment.restart != nil || $0.assignment.boundVersion != nil },
                "\(seat.instance) ends before its successor is healthy")
        }
        let behind = doors.leading(to: seat.instance, token: seat.token)
        require(behind.isEmpty, "\(seat.instance) ends before the door on \(behind) has dropped it")
        guard let port = seat.report?.ports?["http"], let since = withdrawnAt["\(seat.instance) \(seat.node):\(port)"]
        else { return }
        require(
            since <= now - (seat.component.update?.lingerMilliseconds ?? 0), "\(seat.instance) ends without lingering")
    }

    /// Notes the addresses that a published binding loses or has.
    private mutating func noteWithdrawals(at key: String) {
        for (store, moment) in [(before, now), (after, .max)] {
            for one in store.value(key, Endpoints.self)?.instances ?? [] {
                withdrawnAt["\(one.instance) \(one.address)"] = moment
            }
        }
    }

    private mutating func judge(put key: String) {
        switch StoreKey(key) {
        case .other, nil: noteWithdrawals(at: key)
        case .event:
            let text = after.value(key, AssemblyEvent.self)?.text ?? ""
            require(!text.hasPrefix("policy ") || !events.contains(text), "a decision is told twice")
            events.append(text)
        case .deletion(_, .assembly(let name)):
            require(before.value(Keys.wanted(name), Wanted.self)?.state == .destroyed, "nobody wanted \(key)")
        case .deletion(_, .volumes(let name)):
            require(before.value(Keys.wanted(name), Wanted.self)?.deletesVolumes == true, "nobody wanted \(key)")
        case .deletion(_, .retired(let directory)):
            let goal = before.goal(directory.instance.assembly)
            let own = seats(before).filter { $0.instance == directory.instance }
            require(own.contains { goal?.isCurrent($0.assignment) == false }, "nobody wanted \(key)")
        case .deletion: require(false, "nobody wanted \(key)")
        case .specification(let name):
            let settled = before.value(Keys.state(name), AssemblyRecord.self)?.settledRevision ?? 0
            let (wanted, written): (AssemblySpecification?, AssemblySpecification?) = (
                before.value(Keys.revision(name, settled)), after.value(key)
            )
            require(wanted?.components == written?.components, "\(name) goes back to a revision that has not settled")
            guard let last = before.lastChange(name), last.number > settled else { return }
            require(last.cause != .failure && last.cause != .cancel, "the way back of \(name) goes back")
        case .request: judge(request: key)
        default: break
        }
    }

    private mutating func judge(request key: String) {
        guard let request: Request = after.value(key) else { return require(false, "\(key) is unreadable") }
        require(before.value(key, Request.self)?.state.isFinal == false, "\(key) is changed after its end")
        require(request.state.isFinal || after.entries[request.claim ?? ""] != nil, "\(key) has no living claim")
        require(request.state != .failed || request.reason != nil, "\(key) has failed without a reason")
        for number in 0..<(Int(key.dropFirst(Keys.requests.count)) ?? 0) {
            guard let earlier: Request = after.value(Keys.request("\(number)")) else { continue }
            require(earlier.subject != request.subject || earlier.state.isFinal, "\(key) overtakes request \(number)")
        }
        guard request.state == .done, request.action == .update, request.cause?.kind == .revisionRuns else {
            return
        }
        let revision: AssemblySpecification? = after.value(Keys.revision(request.subject, request.revision ?? 0))
        // The last report of a node that is cut off stands until its lease ends, which can hide a crash.
        let possible = isGentle ? ["run"] : ["run", "lucky"]
        // A rollback gives a job the restored command without running it.
        let keptJobs = keptJobs[request.subject] ?? []
        let hasRun = revision?.components.allSatisfy {
            possible.contains($0.command) || keptJobs.contains($0.arguments)
        }
        require(hasRun == true, "\(key) is done, but cannot have run")
    }
}

extension AssemblySpecification {
    func isCurrent(_ assignment: Assignment) -> Bool {
        guard let component = component(assignment.instance.component) else { return false }
        return assignment.instance.index < component.count && component.runsLike(assignment.component)
    }
}

extension StandaloneStore {
    /// The specification with the counts that hold now.
    func goal(_ name: String) -> AssemblySpecification? {
        value(Keys.specification(name), AssemblySpecification.self)?.steered(by: value(Keys.steering(name)))
    }

    fileprivate func lastChange(_ name: String) -> RevisionNote? {
        (1...(goal(name)?.revisionNumber ?? 1)).compactMap {
            value(Keys.revision(name, $0), AssemblySpecification.self)?.revision
        }
        .last { $0.cause != .scale }
    }

    fileprivate func newestData(of instance: InstanceID) -> String? {
        let found = (1...9).map { "n\($0)" }.compactMap { node -> (Int64, String)? in
            let order = entries[Keys.deletion(node, .volumes(assembly: instance.assembly))]?.modRevision ?? 0
            let record: VolumeRecord? = value(Keys.volume(node, .init(instance, name: "data")))
            return record.flatMap { $0.token > order ? ($0.token, node) : nil }
        }
        return found.max { $0 < $1 }?.1
    }
}
