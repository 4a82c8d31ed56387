import AssemblyFile
import Bundles
import ComposeFile
import LaunchModel
import Operations
import TOSCA

/// A file of any form, with the files around it. Everything here throws ``SourceError``.
public struct SourceFile: Sendable {
    enum Form {
        /// Our own form or a compose file, at this path.
        case assembly(path: String)
        /// A template whose paths start from `folder`, shown as `root`. A CSAR names its entry itself.
        case template(root: String, folder: String, entry: String?)
    }

    /// The most that is read of an archive, or of one file beside a template.
    public static let maximumBytes = 64 << 20

    /// The file's content; empty for a folder.
    public let bytes: [UInt8]
    let shownName: String
    let form: Form
    /// The files around it; nil if they are on disk.
    let tree: FileTree?
    var isUpload = true
    /// The Dockerfile for which ``bytes`` were written; nil for any real file.
    var dockerfilePath: String?
    /// The compose files to merge over it, by their paths from its folder.
    var overlays: [String] = []
    /// nil if a person has named the files.
    var fileRule: ComposeChoice.Rule?
    /// The relative path from its folder to the one for which `${PWD}` stands. See `ComposeFile.Surroundings.workingFolder`.
    var workingFolder: String? = "."
    /// See `ComposeFile.Surroundings.listFolder`.
    var listFolder: String?
    /// Opens the project without `COMPOSE_FILE`, or the former reading that its excerpt has brought. See ``FormerReading``.
    var openFormer: (@Sendable () throws -> SourceFile)?
    /// Whether it is read in place of the files of `COMPOSE_FILE`. The caller then says why.
    var skipsList = false
    /// The former reading that its excerpt takes along.
    var offer: FormerReading?
    /// Whether its excerpt has only the ``offer``.
    var omitsPresentReading = false
    /// The folders for a template's imports by URL.
    public var importMap: ImportMap?
    /// Whether a large context on disk is packed in parts.
    package var splitsContexts = true
    /// Finds a bundle that the agents have already, for `files: bundle:DIGEST` in an upload.
    var storedBundle: @Sendable (_ digest: String) -> FileBundle? = { _ in nil }
    /// Set while an excerpt is made.
    var recorder: ExcerptRecorder?
    /// The excerpt that replaces the files around it.
    var received: Excerpt?
    /// The excerpt comes from a ``KeptFile``.
    var isKept = false
    /// The files of the excerpt that could not be fetched, each with the reason.
    var unreadable: [String: String] = [:]
    /// The settings that ``load(name:inputs:)`` merges into the file.
    var settings = SettingValues()
    /// The changes that a reading as the next revision makes to the earlier settings.
    public var settingOrder = SettingOrder()
    /// See `ComposeFile.Surroundings.lacksValues`.
    var lacksValues = false

    /// The bytes of a FILE argument, which is read only once because it may be a pipe. A folder has none.
    public static func contents(of path: String, limit: Int = 4 << 20) throws -> [UInt8] {
        try Disk.contents(of: path, limit: limit)
    }

    /// Finds errors and warnings. A required input without a value is listed, and is no error.
    public func check(name: String?, inputs: [String: String]) -> CheckResult {
        let result: CheckResult = checkOwnFiles(name: name, inputs: inputs)
        return checkWithoutList(after: result, name: name, inputs: inputs) ?? result
    }

    /// Does the same, and tries no ``FormerReading``.
    func checkOwnFiles(name: String?, inputs: [String: String]) -> CheckResult {
        var result = CheckResult(file: shownName)
        if let template {
            template.check(name: name, inputs: inputs, into: &result)
        } else if isCompose {
            checkCompose(name: name, given: inputs, into: &result)
            for text in ImpliedCompose.warnings(about: bytes) {
                result.warnings.append(Remark(file: shownName, element: "", text: text, message: text))
            }
        } else {
            do { try checkAssembly(name: name, given: inputs, into: &result) } catch { result.errors = [Remark(error)] }
        }
        if let dockerfilePath { ImpliedCompose.cite(dockerfilePath, in: &result) }
        return result
    }

    /// Reads only the name and the declared inputs.
    public func outline() throws -> AssemblyOutline {
        if let template { return template.outline }
        if isCompose {
            do { return try composeFile(name: nil, inputs: [:]).outline } catch {
                guard let former = try? offer.flatMap(opened)?.outline() else { throw error }
                return former
            }
        }
        do { return try AssemblyFile.outline(bytes, file: shownName) } catch { throw SourceError([Remark(error)]) }
    }

    /// Reads the assembly and packs its files.
    public func load(name: String?, inputs: [String: String]) throws -> LoadedAssembly {
        var source = self
        let recorder = recorder ?? ExcerptRecorder()
        source.recorder = recorder
        let all = try addingDeclaredSettings(to: inputs)
        var loaded = try source.template?.load(name: name, inputs: all) ?? source.loadAssembly(name: name, inputs: all)
        loaded.specification.givenInputs = inputs.keys.sorted()
        let touched = excerpt(recordedBy: recorder)
        applySettings(to: &loaded)
        loaded.passValuesToBuilds(of: touched.dockerfiles ?? [:], settings: settings)
        loaded.warnings += ImpliedCompose.warnings(about: bytes)
        if received == nil, touched.bundles.values.contains(GitContext.placeholder) {
            throw SourceError.unfetchedContext(in: shownName)
        }
        do { loaded.file = try KeptFile(touched, readAs: loaded) } catch { throw SourceError(error, file: shownName) }
        if !loaded.generated.names.isEmpty {
            loaded.reading = FirstReading(
                excerpt: touched, inputs: inputs, settings: settings, specification: loaded.specification)
        }
        return loaded
    }

    private var template: TemplateSource? {
        guard case .template(let root, let folder, let entry) = form else { return nil }
        let found =
            received?.template?.templateFiles ?? tree?.templateFiles(in: folder)
            ?? Disk.files(in: folder.isEmpty ? "." : folder)
        let mapped = importMap?.overlay(found) ?? found
        let around = recorder?.recording(mapped) ?? mapped
        let files = TemplateFiles(
            read: { path in
                if let reason = unreadable[path] { throw BundleError(reason) }
                return path == entry ? bytes : try around.read(path)
            }, exists: around.exists, list: around.list)
        return TemplateSource(
            root: root, entry: entry, files: files, isOnDisk: tree == nil, allowance: Allowance(isUpload: isUpload),
            knownFolders: Set((received?.template?.folders ?? [:]).keys), importMap: importMap)
    }

    func componentFiles() -> ComponentFiles {
        let path = if case .assembly(let path) = form { path } else { "" }
        let files = ComponentFiles(beside: path, in: tree, stored: storedBundle)
        files.splitsContexts = splitsContexts
        return files
    }

    private func loadAssembly(name: String?, inputs: [String: String]) throws -> LoadedAssembly {
        if isCompose { return try loadCompose(name: name, inputs: inputs) }
        let files = componentFiles()
        do {
            let read = try AssemblyFile.read(bytes, file: shownName, name: name, inputs: inputs) {
                try bundle(at: $0, among: files)
            }
            var loaded = LoadedAssembly(specification: read)
            if read.declaredSecrets != nil {
                let defaults = try AssemblyFile.outline(bytes, file: shownName).inputs
                loaded.generated.names = Set(
                    defaults.filter { $0.value == GeneratedInputs.placeholder(for: $0.key) }.keys)
            }
            loaded.bundles = files.bundles
            loaded.warnings = warnings(about: read, among: files).map(\.message)
            if received != nil { loaded.sentAhead = read.packedFiles }
            return loaded
        } catch var error {
            if let name = error.missing?.name, settingOrder.isOfRepository {
                error.text = "has no default; \(settingOrder.advice.toSet(name))"
            }
            throw SourceError([Remark(error)])
        }
    }

    private func checkAssembly(name: String?, given: [String: String], into result: inout CheckResult)
        throws(AssemblyFileError)
    {
        result.form = "assembly"
        result.inputs = try AssemblyFile.outline(bytes, file: shownName).inputs.sorted { $0.key < $1.key }.map {
            name, usual in
            CheckResult.Input(name: name, required: usual == nil, missing: usual == nil && given[name] == nil)
        }
        let files = componentFiles()
        // Each attempt reads the whole file, and their number grows with the square of the missing inputs.
        let trials = isUpload ? (1 << 20) / max(1_024, bytes.count) : .max
        let (outcome, blamed) = PlaceholderInputs.search(
            for: result.inputs.filter(\.missing).map(\.name), trials: trials
        ) {
            standIns in
            PlaceholderInputs.Outcome { () throws(AssemblyFileError) in
                try AssemblyFile.read(
                    bytes, file: shownName, name: name, inputs: standIns.merging(given) { $1 }
                ) { try bundle(at: $0, among: files) }
            }
        }
        if case .failure(var error) = outcome, let blamed {
            error.text = "the check ends here, as it needs the input \(blamed); give --input \(blamed)=VALUE"
            result.warnings.append(Remark(error))
        } else {
            let specification = try outcome.get()
            result.describe(specification)
            let missing = Set(result.inputs.filter(\.missing).map(\.name))
            result.warnings += warnings(about: specification, among: files, unknownInputs: missing)
        }
    }

    private func warnings(
        about specification: AssemblySpecification, among files: ComponentFiles, unknownInputs: Set<String> = []
    )
        -> [Remark]
    {
        AssemblyFile.warnings(
            about: specification, readFrom: bytes, file: shownName, unknownInputs: unknownInputs,
            adviceOnFiles: files.advice, adviceOnContext: files.adviceOnContext
        ).map(Remark.init)
    }
}

extension SourceFile {
    /// Opens a file of any form, a CSAR, a Dockerfile, or a project's folder. `-` is standard input.
    public init(path: String) throws { try self.init(path: path, followsList: true) }

    /// - Parameter followsList: whether `COMPOSE_FILE` counts. As with Compose, `-f` takes its place.
    package init(path given: String, followsList: Bool) throws {
        let files: TemplateFiles? = Disk.isFolder(given) ? Disk.files(in: given) : nil
        let choice: ComposeChoice? = files.flatMap {
            ComposeChoice(among: $0, shell: Disk.variable, followsList: followsList)
        }
        let found: String? = choice?.main ?? files.flatMap(Self.projectFile)
        let inFolder = found.map { given.hasSuffix("/") ? given + $0 : "\(given)/\($0)" }
        var path = inFolder ?? given
        let (bytes, shown) = (try Disk.contents(of: path, limit: TOSCA.maximumFileBytes), Disk.shownName(of: path))
        if Self.split(path).name == ImpliedCompose.dockerfile, !Disk.isFolder(path) {
            try self.init(dockerfile: bytes, at: path, in: nil)
            return
        }
        if inFolder == nil, ComposeFile.isMeant(bytes) { path = Self.followingLink(path) }
        var (form, tree): (Form, FileTree?) = (.assembly(path: path), nil)
        if Disk.isFolder(path) {
            form = .template(root: path, folder: path, entry: nil)
        } else if Self.isArchive(bytes, named: path) {
            guard bytes.count <= Self.maximumBytes else {
                throw SourceError(file: shown, "\(shown) is larger than 64 MiB; unpack it and name its folder")
            }
            do { tree = FileTree(try Archive.entries(of: bytes)) } catch {
                throw SourceError(file: shown, "\(shown) cannot be read as a CSAR: \(error)")
            }
            form = .template(root: shown, folder: tree?.wrapper ?? "", entry: nil)
        } else if TOSCA.isTemplate(bytes) {
            let (folder, name) = Self.split(shown)
            form = .template(root: folder, folder: folder, entry: name)
        }
        self.init(bytes: bytes, shownName: shown, form: form, tree: tree, isUpload: false)
        if let choice { follow(choice) { try SourceFile(path: given, followsList: false) } }
        let steps: [String] = Self.steps(from: Self.split(path).folder, to: ".")
        workingFolder = steps.isEmpty ? "." : steps.joined(separator: "/")
    }

    /// Whether a path holds something that ``init(path:)`` takes. A folder counts only if it is an unpacked CSAR.
    ///
    /// A folder with a compose file does not count. Its assembly is named after the folder, so the argument may mean that
    /// assembly.
    public static func exists(at path: String) -> Bool {
        guard Disk.isFolder(path) else { return Disk.files(in: ".").exists(path) }
        let files = Disk.files(in: path)
        if ["TOSCA-Metadata/TOSCA.meta", "TOSCA.meta"].contains(where: files.exists) { return true }
        let names = files.list("").filter { name in
            !name.hasPrefix(".") && [".yaml", ".yml"].contains(where: name.lowercased().hasSuffix)
        }
        guard names.count == 1, let bytes = try? files.read(names[0]) else { return false }
        return TOSCA.isTemplate(bytes)
    }

    static func isArchive(_ bytes: [UInt8], named name: String) -> Bool {
        Archive.isArchive(bytes) || [".csar", ".zip"].contains(where: name.lowercased().hasSuffix)
    }

    /// The folder keeps its slash.
    static func split(_ path: String) -> (folder: String, name: String) {
        let start = path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex
        return (String(path[..<start]), String(path[start...]))
    }
}
