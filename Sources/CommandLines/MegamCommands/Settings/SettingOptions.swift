import ArgumentParser
import AssemblySources
import Deployments
import LaunchModel

/// Names the assembly of `megam env`.
struct SettingTarget: ParsableArguments {
    @Option(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @Option(
        help: "The organisation, if the assembly is not launched yet (default: \"default\", or else your only one).")
    var organisation: String?

    func validate() throws {
        try NameOptions.validate(name: name, organisation: organisation)
        guard name != nil || ProjectFolder.exists else {
            throw ValidationError("this folder has no project; give --name NAME, or go to the project's folder")
        }
    }
}

/// `--secret` and `--plain`.
struct SecrecyOptions: ParsableArguments {
    @Flag(help: "Hide the values. Without this, a name such as DB_PASSWORD decides.")
    var secret = false

    @Flag(help: "Show the values, whatever their names.")
    var plain = false

    var isSecret: Bool? { secret == plain ? nil : secret }

    func validate() throws {
        if secret, plain { throw ValidationError("give only one of --secret and --plain") }
    }
}

/// The options of the commands that change settings.
struct SettingChangeOptions: VariableChangeOptions {
    static let abstractOfUnset = "Remove settings, or values that a deployment has kept."

    @OptionGroup var target: SettingTarget

    @OptionGroup var scope: ScopeOptions

    @Flag(help: "Do not wait for the deployment.")
    var detach = false

    func apply(_ changes: SettingChanges, in session: Session) async throws {
        let name = try await session.assembly(named: target.name)
        try await session.apply(changes, to: name, organisation: target.organisation, detaches: detach)
    }
}

extension Session {
    /// Stores changes of settings, says whom they reach, and waits for their deployment.
    func apply(_ changes: SettingChanges, to name: String, organisation: String?, detaches: Bool) async throws {
        var changed = try await cluster.changeSettings(changes, of: name, organisation: organisation)
        let names = Set(changes.names)
        for note in changed.notes where names.contains(note.name ?? "") {
            let isWarning = note.kind == .unused || note.kind == .stale
            if isWarning { warn([note.text]) } else { progress(printable(note.text)) }
        }
        guard let deployment = changed.deployment else { return conclude(changed) }
        if detaches {
            await announce("\(deployment.title) is stored; \(deployment.pathsOn)\n")
            return conclude(changed)
        }
        let ended = try await awaitEnd(of: deployment, limit: nil, hasShownPlan: true)
        changed.deployment = ended
        if let failure = ended.failure {
            conclude(changed)
            throw failure
        }
        report(changed, ended.outcome)
    }
}
