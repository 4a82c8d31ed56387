import Bundles
import ComposeFile
import LaunchModel
import Operations

// # AssemblySources: from a path or an upload to a specification with its bundles
//
//   path ───── Disk ───────┐                ┌─ AssemblyFile, ComponentFiles ─┐   CheckResult
//                          ├─ SourceFile ───┼─ ComposeFile, ComponentFiles ──┼─▶ or
//   Upload ─── FileTree ───┘                └─ TemplateSource (TOSCA) ───────┘   LoadedAssembly
//
// megam names a path, and its file may use anything that the user can read. An upload comes from a stranger and is read
// inside a server. It sees only its own `FileTree` in memory, its work is bounded by an `Allowance`, and it is read on
// `ReadingThreads`. Scratch files have no name, so they vanish with their last reference. A commit of a repository is
// read as an upload is (`CommitTree`).
//
// Every reading yields a `KeptFile`, which is stored with the revision. An update can read that file again with other
// inputs, or read an edited text in its place (`EarlierRevision`).
//
// A compose project that `COMPOSE_FILE` or `${PWD}` would give other data is read without them until a person agrees
// (`FormerReading`).

/// An assembly that was read from its file and is not stored yet.
public struct LoadedAssembly: Sendable {
    public var specification: AssemblySpecification
    /// The agents must have these before the specification is stored.
    public var bundles: [PackedBundle] = []
    /// The sender of an ``Excerpt`` says that the agents have these already.
    public var sentAhead: Set<FileBundle> = []
    public var warnings: [String] = []
    /// The settings and kept values that take the place of the file's, and the effect of each changed setting.
    public var settingNotes: [SettingNote] = []
    /// The file to store with the revision.
    public var file: KeptFile?
    /// The path of a template within its package.
    var templatePath: String?
    var basis: Int?
    var keepsChanges = false
    var keepsBuilds = false
    var generated = RevisionSource.Generated()
    /// nil without generated inputs.
    var reading: FirstReading?
    /// The specification before the settings were merged into it; nil without settings.
    var withoutSettings: AssemblySpecification?
    var use = VariableUse()
    /// The components whose builds get each setting, by its input's name.
    var builtWith: [String: Set<String>] = [:]
    /// Empty for any other form than a compose file.
    var outside = OutsideValues()
    var waitingSettings: RevisionSource.Waiting?
    /// The commit that the file comes from.
    package var commit: GitCommit?

    public init(specification: AssemblySpecification) { self.specification = specification }

    /// The warnings of `update` and `plan`. Their answers have no notes, so those that may surprise are added.
    public var warningsWithNotes: [String] {
        let kinds: [SettingNote.Kind] = [.overridesVariable, .overridesBackup, .unused, .stale, .missingFile]
        return warnings + settingNotes.filter { kinds.contains($0.kind) }.map(\.text)
    }

    /// The argument for `LaunchStore.launch` and `update`.
    public var source: RevisionSource {
        var source = RevisionSource(json: file?.json, basis: basis, keepsChanges: keepsChanges)
        source.keepsBuilds = keepsBuilds
        source.generated = generated
        source.commit = commit
        source.waitingSettings = waitingSettings
        if let reading {
            source.generated.read = { [specification] values in
                let read = try await ReadingThreads.run { try reading.repeated(with: values) }
                return read.keepingChanges(from: reading.specification, to: specification)
            }
        }
        source.written = Array((file?.text ?? "").utf8) + (file?.package?.files ?? [:]).values.joined()
        // Pipelines write the same text to a new temporary file each time.
        if let file { source.matches = { (try? KeptFile(json: $0))?.withoutNames == file.withoutNames } }
        return source
    }
}
