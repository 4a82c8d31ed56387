import CloudModel
import CloudOperations
import ClusterBuilding
import ClusterPlanning
import Foundation
import Provisioners

/// Creates clusters in this process, and keeps their records in files.
struct LaptopCreator: ClusterCreator {
    /// `make deb` puts the packages here.
    private static let builtPackages = ".build/packages"

    let desk: ClusterCommandContext
    var mayCopyCredentials = false
    /// The record of a cluster that was found in its cloud. It is saved only when its destruction is ordered.
    var found: ClusterRecord?

    func list() throws -> [ClusterSummary] {
        try desk.files.list().map { record in
            var summary = ClusterSummary(record)
            if !record.step.isFinal, try !isLocked(record.name) {
                let command =
                    record.isDestroyOrdered
                    ? "destroy \(record.name)"
                    : record.restoration.map {
                        "restore \(record.name) --from \($0.bucket) "
                            + (record.servers == nil ? "--cloud \(record.cloud.name)" : record.flags)
                    } ?? "create \(record.name) \(record.flags)"
                summary.doing = "interrupted; go on by megam clusters \(command)"
            }
            return summary
        }
    }

    func create(_ given: ClusterOrder, mayCopyCredentials: Bool) async throws {
        let creator = LaptopCreator(desk: desk, mayCopyCredentials: mayCopyCredentials)
        try await locking(given.name) { try await creator.createLocked(given) }
    }

    // Swift 6.3.1 crashes when it optimises this function.
    @_optimize(none)
    private func createLocked(_ given: ClusterOrder) async throws {
        var former = try desk.files.read(given.name)
        if let former, former.servers != nil { throw CommandFailure(.failed, former.refusalOfOtherFlags) }
        if let ending = former, ending.step.isEnding {
            desk.tell("finishing the deletion of the earlier \(given.name)")
            _ = try await carryOut(ending)
            former = nil
        }
        var order = given
        order.packages = Self.packages(given.packages, after: former)
        if let refusal = former?.refusal(of: order) { throw CommandFailure(.failed, refusal) }
        var start =
            try former
            ?? ClusterRecord(
                order, in: findCloud(order.cloud).cloud, caller: Session.caller, at: .now,
                random: (.random(in: 0 ... .max), .random(in: 0 ... .max)))
        start.resume(with: order, jump: desk.jump)
        // Once the first machine runs, it has the packages for the others.
        if !start.hasStore { start.order = try await desk.trusting(start.order, as: given.wishedTrust) }
        if former != nil { try save(start) }
        // A repeated command prints the recovery key only for a record that is not ready, so that step is saved last.
        let (record, builder) = try await carryOut(start, savesReadiness: false)
        if let failure = record.failure { throw CommandFailure(failure: failure) }
        let note = builder.recoveryKey.map { _ in
            InterruptNote("\nmegam: \(order.name) is installed; repeat the command to get its recovery key\n")
        }
        defer { note?.withdraw() }
        try await welcome(to: order.name, after: builder, recoveryKey: builder.recoveryKey)
        try save(record)
    }

    /// Returns the place of the packages: the given one, that of an interrupted command, those of `make deb`, or that of install.sh.
    static func packages(_ given: String?, after former: ClusterRecord?) -> String? {
        if let given { return PackageOffer.absolute(given) }
        if let former { return former.order.packages }
        return access(builtPackages, F_OK) == 0
            ? PackageOffer.absolute(builtPackages) : PackageOffer.placeOfInstallation
    }

    func welcome(to name: String, after builder: ClusterBuilder, recoveryKey: String?) async throws {
        let login =
            if let visit = builder.visit { visit } else { try await desk.visit(by: desk.finder(for: name, of: self)) }
        let checkup = await examine(name)
        try await desk.welcome(
            to: entry(of: name), login, replacingLogin: false, recoveryKey: recoveryKey, checkup: checkup)
    }

    private func examine(_ name: String) async -> Checkup {
        do {
            let finder = try await desk.finder(for: name, of: self)
            let voter = try await RemoteShell(finder.target(nil), desk.shell(of: name))
            return await ReadinessCheck(desk: desk).run(asking: voter).checkup
        } catch {
            return Checkup(unasked: error)
        }
    }

    func entry(of name: String) throws -> ClusterEntry {
        guard let entry = ClusterEntry(try read(name)) else {
            throw CommandFailure(.failed, "the cluster \(name) has no running machine; see megam clusters list")
        }
        return entry
    }

    func machines(of name: String) async throws -> [CloudMachine] {
        let record = try read(name)
        return try await builder(for: record).machines(of: record)
    }

    func rescueAddress(of name: String) async -> Bool { (try? await builder(for: read(name)).rescueAddress()) == true }

    func destroy(_ name: String, forgetting: Bool) async throws {
        try await locking(name) {
            var record = try read(name)
            if forgetting { return try desk.removeFiles(of: name) }
            record.jump = desk.jump ?? record.jump
            record.orderDestruction()
            try save(record)
            guard let other = try await carryOut(record).record.otherOwner else { return }
            // The machines of the other owner id may belong to a live cluster whose snapshot was only tested here. So list
            // them, and leave their deletion to an explicit command.
            record.owner = other
            let left = try await builder(for: record).machines(of: record).map(\.name).sorted()
            guard !left.isEmpty else { return }
            throw CommandFailure(
                .failed,
                "the machines of \(name) are deleted, but its store was restored from the cluster \(other.id), which still has \(some(left)); "
                    + "megam clusters destroy \(other.id) --cloud \(record.cloud.name) deletes those")
        }
    }

    private func read(_ name: String) throws -> ClusterRecord {
        if let record = try desk.files.read(name) ?? found { return record }
        throw CommandFailure(
            .failed,
            "this computer has no cluster \(name); see megam clusters list, also with --platform, or megam clusters find --cloud CLOUD"
        )
    }

    func save(_ record: ClusterRecord) throws {
        try desk.files.write(record.json, to: desk.files.path(record.name))
    }

    /// Returns a kept cloud, or else that of a kind, as the cloud's own tools would find it.
    func findCloud(_ name: String, settings: [String: String] = [:]) throws
        -> (cloud: Cloud, credentials: CloudCredentials)
    {
        if let kept = try KeptClouds(desk.environment).read(name) { return kept }
        guard let kind = Cloud.Kind(rawValue: name) else {
            let kinds = Cloud.Kind.allCases.filter { $0 != .command }.map(\.rawValue).joined(separator: ", ")
            throw CommandFailure(
                .usage,
                "this computer keeps no cloud \(name); add it by megam clouds add --here, or name a kind: \(kinds). "
                    + "The clouds of a platform need --platform")
        }
        do { return try Provisioners.discover(name, kind: kind, given: settings, environment: desk.environment) } catch
        {
            let advice = error.kind == .setting ? ". Settings go to megam clouds add NAME --kind \(name) --here" : ""
            throw CommandFailure(.failed, printable(error.description) + advice)
        }
    }

    /// - Parameter progress: gets the steps that a machine reports.
    func builder(for record: ClusterRecord, progress: StepPrinter? = nil) throws -> ClusterBuilder {
        let credentials = try findCloud(record.cloud.name, settings: record.cloud.settings).credentials
        let shell = try desk.shell(of: record.name, progress: progress)
        return try ClusterBuilder(record, credentials: credentials, shell: shell)
    }

    /// Works until the cluster is ready or gone, and then deletes the files of one that is gone.
    ///
    /// - Parameter savesReadiness: false if the caller saves the record of a ready cluster itself.
    func carryOut(_ start: ClusterRecord, savesReadiness: Bool = true) async throws
        -> (record: ClusterRecord, builder: ClusterBuilder)
    {
        let progress = StepPrinter(desk.console)
        let tell = progress.tell
        func show(_ record: ClusterRecord) {
            if !record.step.isEnding { for warning in record.warnings { tell("warning: \(warning)") } }
            if record.failure != nil, record.step != .failed { tell("the creation has failed, so it is undone") }
            if !record.step.isFinal { tell(ClusterSummary(record).doing) }
        }
        var builder = try builder(for: start, progress: progress)
        if desk.canAsk, !mayCopyCredentials {
            builder.consent = { [desk] in desk.agrees(to: $0, prompt: "Type yes to give the cluster a copy") }
        }
        show(start)
        let record = try await builder.run(start) { record in
            if savesReadiness || record.step != .ready { try save(record) }
            show(record)
        } warn: { problem in
            // A booting machine refuses connections, so that error is not printed.
            if let error = problem.error, error.kind != .busy { tell("trying again: \(error)") }
        }
        if let blocker = record.blocker {
            let outcome =
                record.restoration == nil
                ? "The cluster stays; repeat the command, or run megam clusters destroy \(record.name)."
                : "Repeat the command, perhaps with another --backup or --size."
            var failure = CommandFailure(blocker, outcome: outcome)
            if let cause = record.failure.map({ CommandFailure($0) }) {
                failure.details += cause.details + [cause.text]
            }
            throw failure
        }
        if record.step.isEnding { try desk.removeFiles(of: record.name) }
        return (record, builder)
    }

    /// Keeps a second megam from working on the same cluster. The lock ends with the process.
    func locking(_ name: String, _ work: () async throws -> Void) async throws {
        try await desk.files.locking(name, work)
    }

    private func isLocked(_ name: String) throws -> Bool {
        let file = open(try desk.files.path(name, "lock"), O_RDWR | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        return lockf(file, F_TEST, 0) != 0
    }
}
