import AssemblySources
import Deployments
import LaunchModel
import Operations

/// Collects the texts of a deployment, and takes the secrets out of them before they are stored.
struct DeploymentTranscript {
    private let journal: DeploymentJournal
    private var position: Int64
    private var lastWrite = ContinuousClock.now
    private var secrets: Set<String> = []
    private var redaction: Redaction
    var log: DeploymentLog
    /// The step to which new lines belong.
    var step = Deployment.Step.Kind.read
    /// Until the assembly is launched, the secrets that the engine knows by its name may be another organisation's. Their
    /// mark in the log would confirm a guess.
    var isLaunched = false

    /// Goes on after the stored log.
    init(_ journal: DeploymentJournal) async throws {
        let stored = try await journal.readLog()
        self.journal = journal
        position = stored.position
        log = stored.log
        redaction = Self.redaction(of: [], for: journal.id.assembly)
    }

    /// Hides these values too, from now on.
    mutating func hide(values: Set<String>) {
        guard !values.isSubset(of: secrets) else { return }
        secrets.formUnion(values)
        redaction = Self.redaction(of: secrets, for: journal.id.assembly)
    }

    /// Adds a sentence of the platform.
    mutating func add(_ sentence: String, because cause: Cause? = nil) {
        let text = hidden(sentence, because: cause)
        for line in text.split(whereSeparator: \.isNewline) {
            log.append(DeploymentLogPiece.Line(time: .now, step: step, text: String(line)))
        }
    }

    /// Adds the lines of builds that are new.
    mutating func add(buildsOf round: BuildRound) {
        var follower = BuildFollower(seen: log.buildOffsets)
        for line in follower.newLines(in: round.logs) {
            let text = hidingKnownSecrets(redaction.hide(line.text))
            log.append(DeploymentLogPiece.Line(time: .now, step: .build, component: line.component, text: text))
        }
        log.buildOffsets = follower.seen
    }

    /// Writes the new lines.
    ///
    /// - Parameter isFinal: no later write follows, so even a log that is written slowly cannot wait.
    mutating func flush(isFinal: Bool = false) async throws {
        let pause = Int((ContinuousClock.now - lastWrite) / Duration.milliseconds(1))
        guard isFinal || log.isDue(afterMilliseconds: pause) else { return }
        while let write = log.nextWrite {
            position = try await journal.store(write, after: position)
            log.markStored(write)
            lastWrite = .now
        }
    }

    /// Returns a sentence without secrets, and without the names of other assemblies' instances.
    func hidden(_ sentence: String, because cause: Cause? = nil) -> String {
        hidingKnownSecrets(redaction.hide(sentence, because: cause).sentence)
    }

    func hidden(reason: Deployment.Reason) -> Deployment.Reason {
        var shown = reason
        shown.text = hidden(reason.text, because: reason.cause)
        shown.cause = redaction.hide(reason.text, because: reason.cause).cause?.map { (part: inout Cause) in
            part.detail = part.detail.map { hidingKnownSecrets($0) }
            part.text = part.text.map { hidingKnownSecrets($0) }
            part.lastLines = part.lastLines?.map { hidingKnownSecrets($0) }
        }
        shown.refusal?.builds = nil
        if let name = reason.refusal?.name { shown.refusal?.name = hidden(name) }
        return shown
    }

    func hidden(result: TrialSummary) -> TrialSummary {
        var shown = result
        if var problem = result.problem {
            problem.text = hidden(problem.text)
            problem.lastLines = problem.lastLines?.map { hidden($0) }
            shown.problem = problem
        }
        shown.notes = result.notes?.map { hidden($0) }
        return shown
    }

    func hidden(changes: [FieldChange]) -> [FieldChange] {
        changes.map { (change: FieldChange) -> FieldChange in
            var shown = change
            shown.old = change.old.map { hidden($0) }
            shown.new = change.new.map { hidden($0) }
            return shown
        }
    }

    func hidden(notes: [SettingNote]) -> [SettingNote] {
        notes.map { (note: SettingNote) -> SettingNote in
            var shown = note
            shown.text = hidden(note.text)
            return shown
        }
    }

    private func hidingKnownSecrets(_ text: String) -> String {
        isLaunched ? journal.leading.hide(text, of: journal.id.assembly) : text
    }

    private static func redaction(of secrets: Set<String>, for name: String) -> Redaction {
        Redaction(secrets: secrets, mayName: { $0 == name })
    }
}
