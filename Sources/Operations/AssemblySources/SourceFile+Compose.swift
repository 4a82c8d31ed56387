import AssemblyFile
import Bundles
import ComposeFile
import Foundation
import LaunchModel
import Operations

/// The answers that the reading of a compose file has got. With them a gateway, or a later update, reads it the same way.
struct ComposeExcerpt: Record {
    /// The content of `.env`, of each `env_file` and of each secret's file, by path.
    var files: [String: Data] = [:]
    /// For the source of each bind mount, whether it is a folder.
    var folders: [String: Bool] = [:]
    /// The shell's variables that the file uses.
    var variables: [String: String] = [:]
    /// The files that are merged over it, in order; nil for none.
    var overlays: [String]?
    /// nil if a person has named the files, from release 0.5, and in a kept file.
    var fileRule: ComposeChoice.Rule?
    /// The folder for which `${PWD}` stands in a path; nil if the project has no `${PWD}`, and from release 0.5.
    var workingFolder: String?
    /// See `ComposeFile.Surroundings.listFolder`.
    var listFolder: String?
    /// See `ComposeFile.Surroundings.reading`; nil for 1.
    var reading: Int?
    /// The values of earlier deployments that replace missing ones; nil for none.
    var kept: KeptValues?
    /// The paths that the sender of a deployment has looked for in vain. nil in any other excerpt, and in a kept file.
    var absent: [String]?
}

/// Reads a file of Docker Compose.
extension SourceFile {
    /// Our own form of a compose file.
    public struct Conversion: Codable, Sendable {
        public var text: String
        /// The inputs that a launch of the text must be given, because their values are secret or unknown.
        public var requiredInputs: [String]
        public var warnings: [Remark]
    }

    var isCompose: Bool { if case .assembly = form { ComposeFile.isMeant(bytes) } else { false } }

    /// Translates a compose file. The paths in the result are relative to the file's folder, as before.
    public func convert(name: String?, inputs: [String: String]) throws -> Conversion {
        guard isCompose else {
            throw SourceError(file: shownName, "\(shownName) is no compose file; it needs `services` at its top")
        }
        let compose = try composeFile(name: name, inputs: inputs)
        let (text, required) = compose.converted()
        let lacking = compose.missing.filter { !required.contains($0.key) || compose.dependsOnMissing }
        try refuse(compose.errors + lacking.sorted { $0.key < $1.key }.map(\.value))
        // Without a required value, only a launch can check the result.
        let warnings = compose.missing.isEmpty ? try read(compose, among: componentFiles()).warnings : compose.warnings
        return Conversion(text: text, requiredInputs: required, warnings: warnings.map(Remark.init))
    }

    func loadCompose(name: String?, inputs: [String: String]) throws -> LoadedAssembly {
        var absent: Set<String> = []
        let compose = try composeFile(name: name, inputs: inputs) { absent.insert($0) }
        try refuse(compose.errors + compose.missing.sorted { $0.key < $1.key }.map(\.value))
        if let known = received?.compose?.absent, let path = absent.subtracting(known).min() {
            throw SourceError(file: shownName, "\(shownName): \(Self.adviceOnUnsent(path))")
        }
        let kept = compose.outside.inUse
        recorder?.noteCompose { $0.kept = kept == KeptValues() ? nil : kept }
        let files = componentFiles()
        let (specification, warnings) = try read(compose, among: files)
        var loaded = LoadedAssembly(specification: specification)
        loaded.generated.names = compose.generatedInputs
        loaded.use = compose.use
        loaded.outside = compose.outside
        loaded.bundles = files.bundles
        loaded.warnings = warnings.map(\.description)
        if received != nil { loaded.sentAhead = specification.packedFiles }
        return loaded
    }

    /// Packs the files of a deployment, whose missing values the cluster may have. It refuses only what no value can fix.
    func packCompose(name: String?, inputs: [String: String]) throws {
        var source = self
        source.lacksValues = true
        var absent: Set<String> = []
        let compose = try source.composeFile(name: name, inputs: inputs) { absent.insert($0) }
        let files = componentFiles()
        if compose.hasUnsetVariables, compose.outline.name != nil {
            files.privateFiles = compose.privateFiles
            var failure: (any Error)?
            compose.packFiles { path in
                do { return try bundle(at: path, among: files) } catch {
                    if failure == nil { failure = error }
                    throw error
                }
            }
            if let failure { throw SourceError(file: shownName, "\(shownName): \(failure)") }
        } else {
            try refuse(compose.errors)
            _ = try read(compose, among: files)
        }
        if compose.dependsOnMissing {
            // The translation has skipped the keys that need a required variable, and they may name files too.
            let all = inputs.merging(compose.missing.mapValues { _ in "1" }) { given, _ in given }
            let whole = try? source.composeFile(name: name, inputs: all) { absent.insert($0) }
            whole?.packFiles { try bundle(at: $0, among: files) }
        }
        recorder?.noteCompose { $0.absent = absent.sorted() }
    }

    /// Explains why the sender has not looked at a path.
    static func adviceOnUnsent(_ path: String) -> String {
        "\(path) was not sent, because its use depends on a value that only the cluster has; "
            + "give that value here too, in .env or by --input"
    }

    func checkCompose(name: String?, given: [String: String], into result: inout CheckResult) {
        result.form = "compose"
        do {
            let compose = try composeFile(name: name, inputs: given)
            result.inputs = compose.outline.inputs.sorted { $0.key < $1.key }.map { name, value in
                CheckResult.Input(name: name, required: value == nil, missing: value == nil)
            }
            result.warnings = compose.warnings.map(Remark.init)
            try refuse(compose.errors)
            do {
                let (specification, warnings) = try read(compose, among: componentFiles())
                result.describe(specification)
                result.warnings = warnings.map(Remark.init)
            } catch {
                // The error may come from the lack of a value.
                guard var reason = compose.missing.min(by: { $0.key < $1.key })?.value else { throw error }
                reason.text = "the check ends here: \(reason.text)"
                result.warnings.append(Remark(reason))
            }
        } catch { result.errors = SourceError(error, file: shownName).errors }
    }

    /// - Parameter onAbsent: gets each path at which the reading finds nothing.
    func composeFile(name: String?, inputs: [String: String], onAbsent: @escaping (String) -> Void = { _ in }) throws
        -> ComposeFile
    {
        let plain = surroundings
        var around = plain
        around.read = { path in
            let bytes = try plain.read(path)
            if bytes == nil { onAbsent(path) }
            return bytes
        }
        around.isFolder = { path in
            let answer = plain.isFolder(path)
            if answer == nil { onAbsent(path) }
            return answer
        }
        do { return try ComposeFile(bytes, file: shownName, name: name, inputs: inputs, in: around) } catch {
            throw SourceError(error, file: shownName)
        }
    }

    /// Whether a path is a folder with a compose file.
    public static func isComposeFolder(_ path: String) -> Bool {
        ComposeFile.usualNames.contains(where: Disk.files(in: path).exists)
    }

    /// Merges further compose files over this one, as `docker compose -f` does. Their paths start at this one's folder.
    public mutating func merge(_ paths: [String]) throws {
        guard !paths.isEmpty else { return }
        guard isCompose, case .assembly(let own) = form else {
            throw SourceError(file: shownName, "only compose files can be merged; leave -f out")
        }
        fileRule = nil
        // The revision keeps these names, which must not depend on where the command is given.
        overlays += paths.map { Self.wayOnDisk(from: Self.split(own).folder, toFile: $0) }
    }

    static func wayOnDisk(from folder: String, toFile path: String) -> String {
        let (place, name) = split(path)
        return (steps(from: folder, to: place) + [name]).joined(separator: "/")
    }

    /// Returns the relative path from one folder on disk to another.
    static func steps(from start: String, to end: String) -> [String] {
        let (first, last) = (steps(to: start), steps(to: end))
        let common = zip(first, last).prefix { $0 == $1 }.count
        return Array(repeating: "..", count: first.count - common) + last.dropFirst(common)
    }

    private static func steps(to folder: String) -> [String] {
        URL(fileURLWithPath: folder.isEmpty ? "." : folder).resolvingSymlinksInPath().pathComponents
    }

    /// Compose reads `.env` beside a link to a file. If only the link's target has one, its folder is the project.
    static func followingLink(_ path: String) -> String {
        guard (try? FileManager.default.destinationOfSymbolicLink(atPath: path)) != nil else { return path }
        let target = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        func hasVariables(_ file: String) -> Bool { access(split(file).folder + ".env", F_OK) == 0 }
        return !hasVariables(path) && hasVariables(target) ? target : path
    }

    private func refuse(_ errors: [AssemblyFileError]) throws {
        guard !errors.isEmpty else { return }
        var error = SourceError(errors.map(Remark.init))
        error.subject = shownName
        throw error
    }

    private func read(_ compose: ComposeFile, among files: ComponentFiles) throws -> (
        specification: AssemblySpecification, warnings: [AssemblyFileError]
    ) {
        files.privateFiles = compose.privateFiles
        do {
            let (specification, warnings) = try compose.read(
                advice: files.advice, adviceOnContext: files.adviceOnContext,
                packFiles: { try bundle(at: $0, among: files) })
            return (specification, compose.warnings + warnings)
        } catch { throw SourceError([Remark(error)]) }
    }

    /// Only a file on disk sees the shell's variables. An upload must not read those of the gateway.
    private var surroundings: ComposeFile.Surroundings {
        var folder = ""
        if case .assembly(let path) = form { folder = Self.split(path).folder }
        func whole(_ path: String) -> String {
            path.hasPrefix("/") ? path : (folder.hasPrefix("/") ? "" : "./") + folder + path
        }
        var found = ComposeFile.Surroundings()
        found.overlays = overlays
        found.listFolder = listFolder
        found.warnsOfList = !skipsList
        found.workingFolder = { [workingFolder] in workingFolder }
        found.settings = settings.valuesOfAssembly
        found.componentsWithSettings = Set(
            settings.variables.flatMap { [$0.component].compactMap(\.self) + ($0.replacesFileOf ?? []) })
        found.filesWithSettings = Set(settings.variables.compactMap(\.file))
        found.settingsFillEveryFile = settings.fillEveryFile
        found.advice = settingOrder.advice
        found.lacksValues = lacksValues
        if let received {
            let known = received.compose ?? ComposeExcerpt()
            found.overlays = known.overlays ?? []
            found.reading = known.reading ?? 1
            found.kept = known.kept ?? KeptValues()
            found.read = { known.files[$0].map { Array($0) } }
            found.isFolder = { known.folders[$0] }
            found.variable = { known.variables[$0] }
        } else if let tree {
            found.folderName = folder.split(separator: "/").last.map(String.init)
            found.read = { tree.file(at: whole($0)) }
            found.isFolder = { path in tree.resolve(whole(path)).map { tree.contents[$0]?.bytes == nil } }
        } else {
            found.folderName = URL(fileURLWithPath: whole(".")).standardizedFileURL.lastPathComponent
            // Python's virtual environment is often a folder named `.env`.
            found.read = { path in Disk.isFolder(whole(path)) ? nil : try Disk.contents(ofFile: whole(path)) }
            found.isFolder = { access(whole($0), F_OK) == 0 ? Disk.isFolder(whole($0)) : nil }
            found.variable = Disk.variable
        }
        recorder?.noteCompose {
            $0.fileRule = fileRule
            $0.listFolder = listFolder
        }
        return recorder.map { found.recorded(by: $0) } ?? found
    }
}

extension ComposeFile.Surroundings {
    fileprivate func recorded(by recorder: ExcerptRecorder) -> Self {
        recorder.noteCompose {
            ($0.overlays, $0.reading) = (overlays.isEmpty ? nil : overlays, reading < 2 ? nil : reading)
        }
        var recording = self
        recording.read = { path in
            let bytes = try read(path)
            recorder.noteCompose { $0.files[path] = bytes.map { Data($0) } }
            return bytes
        }
        recording.isFolder = { path in
            let answer = isFolder(path)
            recorder.noteCompose { $0.folders[path] = answer }
            return answer
        }
        recording.workingFolder = {
            let folder = workingFolder()
            recorder.noteCompose { $0.workingFolder = folder }
            return folder
        }
        recording.variable = { name in
            let value = variable(name)
            recorder.noteCompose { $0.variables[name] = value }
            return value
        }
        return recording
    }
}

extension AssemblySpecification {
    /// The bundles that were packed from the user's files.
    var packedFiles: Set<FileBundle> {
        let contents = components.flatMap { $0.volumes ?? [] }.compactMap(\.content)
        let folders = components.compactMap(\.container?.imageBuild).flatMap(\.folders)
        return Set(components.compactMap(\.files) + folders + contents)
    }
}
