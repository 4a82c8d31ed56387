/// Measures a run's main process with all its descendants.
///
/// Reading the clocks of the known processes is cheap. A survey reads their files, which costs far more: it
/// finds new processes, the time of short-lived ones, memory, disk and network. A tree whose clocks stand still has
/// neither forked nor written, so it needs no survey.
struct ProcessTree {
    /// The results of a survey. Rates are means since the survey before, or since the end of a rest.
    struct Findings: Equatable {
        var memory: Double?
        /// The cores used by processes whose clocks were not read.
        var unclockedCores = 0.0
        var disk: SIMD2<Double>?
        var network: SIMD2<Double>?
    }

    private struct Member {
        var pid: Int32
        var startTicks: Double
        /// nil for the guard, whose own time and memory are not the component's.
        var seconds: Double?
        /// The seconds of reaped children, and the bytes read and written.
        var counters: SIMD3<Double>
        var threads = 1
        var showsDisk = false
        /// The process's clock just before its counters were read.
        var surveyedSeconds: Double?
    }

    private static let mostProcesses = 4_096
    /// The kernel may take pages from an idle process.
    private static let idleSurveyMilliseconds: Int64 = 120_000

    private let main: Int32
    private var guardian: Int32?
    private var members: [Member] = []
    /// The counted use of ended processes. It appears again in their parents' counters, at the next survey at the latest.
    private var counted = SIMD3<Double>.zero
    private var traffic: SIMD2<Double>?
    private var hasWorked = true
    private var secondsSinceSurvey = 0.0
    private var surveyedAt: Int64?
    /// The last time at which the clocks had not moved since the survey.
    private var restedAt: Int64 = 0
    private(set) var findings = Findings()

    init(main: Int32) { self.main = main }

    var isKnown: Bool { !members.isEmpty }

    func needsSurvey(at now: Int64) -> Bool { hasWorked || now - (surveyedAt ?? now) >= Self.idleSurveyMilliseconds }

    /// Whether a survey is likely to find much. A tree that only wakes briefly cannot have touched much memory or disk.
    var isBusy: Bool {
        !isKnown || secondsSinceSurvey >= 0.02 || findings.unclockedCores > 0 || findings.disk ?? .zero != .zero
    }

    /// Returns the CPU time that the known processes have used since the last call.
    mutating func readClocks(at now: Int64) -> Double {
        var used = 0.0
        for index in members.indices {
            guard let before = members[index].seconds else { continue }
            let seconds = ProcFiles.processorSeconds(of: members[index].pid)
            if seconds != before { hasWorked = true }
            guard let seconds, seconds > before else { continue }
            used += seconds - before
            members[index].seconds = seconds
        }
        secondsSinceSurvey += used
        if !hasWorked { restedAt = now }
        return used
    }

    mutating func survey(_ files: ProcFiles, at now: Int64) {
        if !isKnown {
            surveyedAt = nil
            // The guard inherits the run's orphans. In a container the main process does.
            guardian = files.status(of: main).flatMap { files.status(of: $0.parent)?.isGuard == true ? $0.parent : nil }
            if files.hasOwnNetwork(main) { traffic = .zero }
        }
        let (growth, memory, seesDisk) = walk(files)
        let earlierTraffic = traffic
        if traffic != nil { traffic = files.network(of: "\(main)") ?? traffic }
        // The first survey only sets the baseline: an adopted run may have worked for weeks.
        let perSecond = surveyedAt.map { 1_000 / Double(max(1, now - $0)) } ?? 0
        // CPU and disk rates leave out the time in which the processes were idle. The network rate covers the whole
        // interval, because traffic also arrives at idle processes.
        let working = Double(max(1_000, now - max(surveyedAt ?? now, restedAt))) / 1_000
        let rates = surveyedAt == nil ? .zero : growth / working
        findings = Findings(
            memory: isKnown ? memory : nil, unclockedCores: rates.x,
            disk: seesDisk ? SIMD2(rates.y, rates.z) : nil,
            network: traffic.map { pointwiseMax($0 - (earlierTraffic ?? $0), .zero) * perSecond })
        // A rate holds until the next survey, so one more must bring it back to zero.
        hasWorked = !isKnown || rates != .zero || findings.network ?? .zero != .zero
        (surveyedAt, secondsSinceSurvey) = (now, 0)
    }

    /// Finds the present members, and returns how much their counters have grown.
    private mutating func walk(_ files: ProcFiles) -> (growth: SIMD3<Double>, memory: Double, seesDisk: Bool) {
        var earlier = Dictionary(members.map { ($0.pid, $0) }) { first, _ in first }
        // Lists of children can miss a process while others end, so the known ones are visited anyway.
        // Parents come first, so that a child that is reaped meanwhile is never seen both alive and in its parent.
        var waiting = ArraySlice(isKnown ? members.map(\.pid) : [guardian, main].compactMap { $0 })
        var seen = Set(waiting)
        var (growth, own, shared, seesDisk) = (SIMD3<Double>.zero, 0.0, 0.0, false)
        members.removeAll(keepingCapacity: true)
        while let pid = waiting.popFirst() {
            guard var member = Self.read(pid, known: earlier[pid], files) else { continue }
            let known = earlier.removeValue(forKey: pid)
            growth += member.counters - (known?.counters ?? .zero)
            if pid != guardian {
                if known == nil {
                    member.seconds = member.surveyedSeconds ?? 0
                    growth.x += member.seconds ?? 0
                }
                seesDisk = seesDisk || member.showsDisk
                // The workers of one server map the same files and shared memory, so these count once.
                let memory = files.memory(of: pid)
                own += memory.own
                shared = max(shared, memory.shared)
            }
            members.append(member)
            waiting += files.children(of: pid, threads: member.threads)
                .filter { seen.count < Self.mostProcesses && seen.insert($0).inserted }
        }
        let ended = earlier.values.reduce(SIMD3<Double>.zero) { $0 + $1.counters + SIMD3($1.seconds ?? 0, 0, 0) }
        growth = pointwiseMax(growth - counted, .zero)
        counted = pointwiseMax(ended - growth, .zero)
        return (pointwiseMax(growth - ended, .zero), own + shared, seesDisk)
    }

    /// Returns the process with its present counters, or nil if it has ended.
    private static func read(_ pid: Int32, known: Member?, _ files: ProcFiles) -> Member? {
        let clock = ProcFiles.processorSeconds(of: pid)
        // If the process has used no CPU time since the last survey, its counters and threads cannot have changed, so skip
        // reading them. Its memory and its children can change while it sleeps, so the caller still reads those.
        if let known, clock != nil, clock == known.surveyedSeconds { return known }
        guard let status = files.status(of: pid), known?.startTicks ?? status.startTicks == status.startTicks else {
            return nil
        }
        var member = known ?? Member(pid: pid, startTicks: status.startTicks, counters: .zero)
        (member.counters.x, member.threads, member.surveyedSeconds) = (status.reapedSeconds, status.threads, clock)
        let disk = files.disk(of: pid)
        if let disk { (member.counters.y, member.counters.z) = (disk.x, disk.y) }
        member.showsDisk = disk != nil
        return member
    }
}
