import AnalyticsClient
import AssemblyFile
import AssemblySources
import EtcdClient
import EventStream
import LaunchModel
import Operations
import Waiting

/// Direct access to the store, without a gateway. Operations has the other methods already.
extension LaunchStore: Cluster {
    public func hasLeadingEngine() async throws -> Bool {
        try await inventory(Inventory.engineRanges).engineLeader != nil
    }

    public func specification(of name: String) async throws -> AssemblySpecification {
        try await assembly(name).specification
    }

    public func revisions(of name: String) async throws -> [History.Entry] {
        try await history(of: assembly(name)).entries
    }

    public func launch(_ file: GivenFile, organisation: String?, warn: Warn) async throws -> Launched {
        let waiting: SettingOrder
        do { waiting = try await waitingSettings(of: file, organisation: organisation) } catch {
            // A wrong file has its own exit code, also while the store cannot be reached.
            _ = try file.source.load(name: file.name, inputs: file.inputs)
            throw error
        }
        var source = file.source
        var loaded = try await packing(&source, bundles: \LoadedAssembly.bundles) {
            try $0.load(name: file.name, inputs: file.inputs, waiting: waiting)
        }
        if file.hasOwnMachines { loaded.specification.reserveMachines() }
        loaded.warnings.forEach(warn)
        return try await release(loaded, warn: warn, progress: file.progress) {
            try await attemptLaunch(
                loaded.specification, source: loaded.source, organisation: organisation, prepare: $0)
        }
    }

    public func plan(_ file: GivenFile, organisation: String?) async throws -> Plan {
        var (loaded, earlier) = try await loadNext(file, organisation: organisation)
        if file.hasOwnMachines, earlier == nil { loaded.specification.reserveMachines() }
        return try await plan(loaded, organisation: organisation)
    }

    func plan(_ loaded: LoadedAssembly, organisation: String? = nil) async throws -> Plan {
        var plan = try await plan(loaded.specification, source: loaded.source, organisation: organisation)
        plan.warnings = loaded.warningsWithNotes + plan.warnings
        return plan
    }

    public func update(_ file: GivenFile, warn: Warn) async throws -> Revised {
        let (loaded, earlier) = try await loadNext(file)
        return try await update(loaded, after: earlier, warn: warn, progress: file.progress)
    }

    func update(_ loaded: LoadedAssembly, after earlier: AssemblySpecification?, warn: Warn, progress: BuildProgress)
        async throws -> Revised
    {
        var revised = try await release(loaded, warn: warn, progress: progress) {
            try await attemptUpdate(loaded.specification, source: loaded.source, inputsFrom: earlier, prepare: $0)
        }
        revised.warnings = loaded.warningsWithNotes + revised.warnings
        return revised
    }

    /// Repeats an attempt while its images are being built, and sends the files once.
    private func release<Result>(
        _ loaded: LoadedAssembly, warn: Warn, progress: BuildProgress,
        by attempt: (_ prepare: () async throws -> Void) async throws -> ReleaseAttempt<Result>
    ) async throws -> Result {
        var follower = BuildFollower()
        var hasSentFiles = false
        while true {
            var warnings: [String] = []
            defer { warnings.forEach(warn) }
            let outcome = try await attempt {
                if !exchange(&hasSentFiles, with: true) { warnings = try await loaded.deliverFiles(as: client) }
            }
            switch outcome {
            case .done(let result): return result
            case .building(let round):
                follower.news(in: round.delay?.cause.builds, summary: round.delay?.description ?? "").forEach(progress)
            }
        }
    }

    /// Reads the file with the inputs that were given earlier. `earlier` is nil if the assembly is not launched.
    private func loadNext(_ file: GivenFile, organisation: String? = nil) async throws -> (
        loaded: LoadedAssembly, earlier: AssemblySpecification?
    ) {
        var earlier: EarlierRevision?
        if let name = try file.name ?? file.source.outline().name,
            let stored = try await inventory([.key(Keys.specification(name))]).specifications[name]?.value
        {
            earlier = EarlierRevision(stored)
            if EarlierRevision.needsFile(of: stored) {
                earlier = try await EarlierRevision.forUpdate(of: assembly(name), in: self)
            }
        }
        var source = file.source
        if earlier == nil { source.settingOrder = try await waitingSettings(of: file, organisation: organisation) }
        let loaded = try await packing(&source, bundles: \LoadedAssembly.bundles) {
            try $0.load(name: file.name, inputs: file.inputs, resetting: file.reset, after: earlier)
        }
        return (loaded, earlier?.specification)
    }

    public func events(of name: String?, from position: EventPosition?) async throws -> EventPage {
        let stream = EventStream(client, assembly: name)
        guard let position else { return try await stream.read(from: stream.end()) }
        return try await stream.read(from: position)
    }

    public func nextEvents(of name: String?, from position: EventPosition) async throws -> EventPage {
        let stream = EventStream(client, assembly: name)
        return try await pollForValue(every: .milliseconds(200)) {
            do { return try await stream.read(from: position, wait: .seconds(60)) } catch let error as EtcdError
                where error.isOutage || error.reason == .compacted
            {
                return nil
            }
        }
    }

    public func logs(
        of subject: String, tail: Int64?, since: Timestamp?, follow: Bool, connectTimeout: Duration,
        receive: @escaping LogReader.Receiver
    ) async throws {
        try await LogReader(self, subject: subject, tail: tail).read(
            follow: follow, since: since, connectTimeout: connectTimeout, receive: receive)
    }

    public func feedback(of subject: String?, lastMilliseconds: Int64, isRepeated: Bool) async throws -> Recording {
        guard isRepeated, let subject else {
            return try await recording(of: subject, lastMilliseconds: lastMilliseconds)
        }
        return try await recording(subjects: [subject], lastMilliseconds: lastMilliseconds)
    }

    public func policies(of name: String) async throws -> [PolicyStatus] { try await assembly(name).policyStatuses }

    public func replay(_ name: String, proposed: [UInt8]?, file: String, only: String?, lastMilliseconds: Int64)
        async throws -> ReplayOutcome
    {
        let assembly = try await assembly(name)
        let trial = try PolicyReplay(assembly.specification, proposed: proposed, file: file, only: only)
        var recording = try await recording(
            subjects: trial.subjects, metrics: trial.metrics, lastMilliseconds: lastMilliseconds)
        let warnings = await AnalyticsClient(store: client).addPast(
            to: &recording.frames, assembly: name, launch: assembly.launch, metrics: trial.metrics,
            lastMilliseconds: lastMilliseconds)
        return try ReplayOutcome(trial, recording, warnings: warnings)
    }

    public func deleteData(named names: [String], on node: String?) async throws -> [NodeData] {
        try await deleteData(names, on: node)
    }
}
