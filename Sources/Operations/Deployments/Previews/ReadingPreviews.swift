import AssemblySources
import EtcdClient
import LaunchModel
import Operations
import Refusals

/// An assembly with its previews and their settings, as of one revision of the store.
struct PreviewReading {
    struct Entry {
        let trial: Trial
        let stored: KeyValue
    }

    let assembly: Assembly
    let revision: Int64
    /// nil if there are none yet.
    var settings: PreviewSettings?
    var storedSettings: KeyValue?
    /// The previews of this launch, the oldest first.
    var previews: [Entry] = []
    /// The number of open previews of all the organisation's assemblies.
    var openInOrganisation = 0

    var organisation: String { assembly.organisation ?? Ownership.standard }
    var rules: PreviewSettings.Rules { settings?.rules ?? PreviewSettings.Rules() }
    var openPreviews: [Entry] { previews.filter { $0.trial.isOpenPreview } }

    func openPreview(_ key: String) -> Entry? { openPreviews.last { $0.trial.preview?.key == key } }

    /// They hold while the launch and the settings are the same. A key that outlasted the assembly would block its name.
    var compares: [Transaction.Compare] {
        let isSameLaunch = Transaction.Compare.createRevision(
            .key(Keys.specification(assembly.name)), .equal, assembly.launch)
        let hasSameSettings = Transaction.Compare.modRevision(
            .key(Keys.previewSettings(assembly.name)), .equal, storedSettings?.modRevision ?? 0)
        return [isSameLaunch, hasSameSettings]
    }

    /// It holds while no trial was created since the reading.
    var hasNoNewTrial: Transaction.Compare { .createRevision(.prefix(Keys.trials), .less, revision + 1) }
}

/// Lists previews. `name` is always that of the assembly in production.
extension LaunchStore {
    /// Lists an assembly's previews, with their settings.
    public func previews(of name: String) async throws -> PreviewOverview {
        let found = try await readPreviews(of: name)
        var newest: [String: Trial] = [:]
        for entry in found.previews {
            if let key = entry.trial.preview?.key { newest[key] = entry.trial }
        }
        var summaries: [PreviewSummary] = []
        for (_, trial) in newest.sorted(by: { $0.key < $1.key }) {
            summaries.append(try await summary(ofPreview: trial))
        }
        let variables: [SettingChanges.Value] = found.settings?.variables ?? []
        let rows = SettingList.rows(of: variables)
        let names = rows.map { row in
            var name = SettingChanges.Name(name: row.name, component: row.component)
            name.file = row.file
            return name
        }
        var overview = PreviewOverview(rules: found.rules, variables: names, previews: summaries)
        overview.values = rows
        overview.warnings = try await warningsAboutLogins(found.rules, of: name, in: found.organisation)
        let id = GitSourceID(organisation: found.organisation, assembly: name)
        guard found.rules.pullRequests, let records = try await gitRecords(id) else { return overview }
        let pulls = KnownPulls(records.source.value, records.status)
        overview.previews = summaries.map(pulls.describing)
        overview.waiting = pulls.waiting
        return overview
    }

    /// Returns the settings of an assembly's previews; nil if there are none, or no such assembly.
    package func previewSettings(of name: String) async throws -> PreviewSettings? {
        guard let stored = try await client.get(.key(Keys.previewSettings(name))).first else { return nil }
        return try Self.previewSettings(in: stored, of: name)
    }

    func readPreviews(of name: String) async throws -> PreviewReading {
        try OperationError.refuseCopy(name)
        let settingsKey = Keys.previewSettings(name)
        let ranges: [KeyRange] = Assembly.ranges(name) + [KeyRange.key(settingsKey), KeyRange.prefix(Keys.trials)]
        let (inventory, keys) = try await inventoryAndKeys(ranges)
        guard let assembly = Assembly(name, in: inventory) else { throw try await notFound(name) }
        var reading = PreviewReading(assembly: assembly, revision: inventory.revision)
        for stored in keys.sorted(by: { $0.createRevision < $1.createRevision }) {
            if stored.keyText == settingsKey {
                reading.settings = try Self.previewSettings(in: stored, of: name)
                reading.storedSettings = stored
            }
            guard let id = TrialID(key: stored.keyText), let trial = try? Trial(json: stored.value), trial.id == id,
                trial.purpose == .preview, trial.organisation == reading.organisation
            else { continue }
            if trial.isOpenPreview { reading.openInOrganisation += 1 }
            guard trial.assembly == name, trial.launch == assembly.launch else { continue }
            reading.previews.append(PreviewReading.Entry(trial: trial, stored: stored))
        }
        return reading
    }

    func summary(ofPreview trial: Trial) async throws -> PreviewSummary {
        guard trial.removedAt == nil else { return PreviewSummary(trial, deployments: []) }
        let deployments = try await storedDeployments(of: trial.copyName, in: trial.organisation)
        return PreviewSummary(trial, deployments: deployments)
    }

    private static func previewSettings(in stored: KeyValue, of name: String) throws -> PreviewSettings {
        if let settings = try? PreviewSettings(json: stored.value) { return settings }
        throw OperationError(
            .refused,
            "the settings of the previews of \(name) cannot be read; delete them by gulpctl del \(stored.keyText)",
            cause: RefusalCause(.unreadable, .preview, name))
    }
}

extension PreviewSummary {
    /// - Parameter deployments: those of its copy, the newest first.
    init(_ trial: Trial, deployments: [Deployment]) {
        self.init(
            key: trial.preview?.key ?? "", copy: trial.copyName, state: .failed,
            expiresAt: trial.preview?.expiresAt ?? trial.time)
        pullRequest = trial.preview?.pullRequest
        deployment = deployments.first?.number
        commit = deployments.first?.source.commit
        guard trial.isOpenPreview else {
            state = trial.removedAt == nil ? .removing : .removed
            ending = trial.result?.problem?.kind ?? TrialProblem.Kind.cancelled
            reason = trial.result?.problem?.text
            return
        }
        addresses = deployments.first(where: { $0.state == .succeeded })?.addresses ?? []
        guard let last = deployments.first else {
            reason = "its deployments are not kept any more, so its state is unknown; deploy it again"
            return
        }
        if !last.hasEnded {
            state = .deploying
        } else if last.state == .succeeded {
            state = .running
        } else {
            reason = last.reason?.text
        }
    }
}
