import AssemblyFile
import Bundles
import Foundation
import LaunchModel
import Synchronization
import TOSCA

/// A file with all that its reading has touched on a person's machine, so that a gateway can read it the same way.
public struct Excerpt: Codable, Hashable, Sendable {
    /// The answers that the reader of a template has got, by path.
    struct Template: Codable, Hashable {
        var root: String
        var entry: String?
        var files: [String: Data] = [:]
        var folders: [String: [String]] = [:]
        var existing: Set<String> = []
    }

    /// A second reading of a compose project. Its fields are those of an excerpt.
    struct Newer: Codable, Hashable {
        var fileName: String
        var content: Data
        var compose: ComposeExcerpt?
        var bundles: [String: FileBundle]
        var dockerfiles: [String: DockerfileValues]?
    }

    /// An excerpt, with the results of the reading that made it.
    public struct Reading: Sendable {
        public var excerpt: Excerpt
        /// The assembly's name.
        public var name: String
        /// The agents must get these before the excerpt is launched.
        public var bundles: [PackedBundle]
        public var warnings: [String]
        /// The name that a clone of a commit's project would give its assembly, if the project has one.
        package var ownName: String?
    }

    package var fileName: String
    /// Empty for a CSAR.
    var content: Data
    /// nil for our own form.
    var template: Template?
    /// Only for a compose file.
    var compose: ComposeExcerpt?
    /// The bundle for each value of a field `files`. The content travels apart, because it may have 512 MiB.
    var bundles: [String: FileBundle] = [:]
    /// By ``DockerfileValues/key(context:dockerfile:)``; nil if no Dockerfile asks for a value.
    var dockerfiles: [String: DockerfileValues]?
    /// Set if the other fields hold a ``FormerReading``, which counts only while this one is refused or waits.
    ///
    /// An engine of release 0.5 drops this field, and so deploys the former reading.
    var newer: Newer?

    /// The fields that megam adds by itself, and that a gateway of release 0.5 refuses.
    package static let newerFields: [String] = ["dockerfiles", "fileRule", "listFolder", "newer", "workingFolder"]

    /// Whether `COMPOSE_FILE` has chosen a file in a subfolder.
    package var hasListedFolder: Bool { compose?.listFolder != nil }

    /// The excerpt without ``newerFields``, for a gateway of release 0.5. It is nil if that gateway would read the project
    /// differently, and so could change volumes or ports without a person's consent.
    package var withoutNewerFields: Excerpt? {
        guard compose?.fileRule != .listed, compose?.workingFolder == nil, !hasListedFolder, newer == nil else {
            return nil
        }
        var excerpt = self
        excerpt.dockerfiles = nil
        excerpt.compose?.fileRule = nil
        return excerpt
    }
}

extension Excerpt.Newer {
    init(_ excerpt: Excerpt) {
        self.init(
            fileName: excerpt.fileName, content: excerpt.content, compose: excerpt.compose, bundles: excerpt.bundles,
            dockerfiles: excerpt.dockerfiles)
    }

    var excerpt: Excerpt {
        Excerpt(fileName: fileName, content: content, compose: compose, bundles: bundles, dockerfiles: dockerfiles)
    }
}

extension Excerpt.Template {
    var templateFiles: TemplateFiles {
        TemplateFiles(
            read: { files[$0].map { Array($0) } }, exists: { existing.contains($0) }, list: { folders[$0] ?? [] })
    }
}

/// Notes what a reading touches.
final class ExcerptRecorder: Sendable {
    fileprivate let template = Mutex(Excerpt.Template(root: ""))
    fileprivate let packed = Mutex<[String: PackedBundle]>([:])
    /// Warnings about packed files. The machine that gets the excerpt cannot see those.
    fileprivate let advice = Mutex<Set<String>>([])
    fileprivate let bundles = Mutex<[String: FileBundle]>([:])
    fileprivate let dockerfiles = Mutex<[String: DockerfileValues]>([:])
    fileprivate let compose = Mutex<ComposeExcerpt?>(nil)

    fileprivate var packedBundles: [PackedBundle] { packed.withLock { $0 }.sorted { $0.key < $1.key }.map(\.value) }

    func noteCompose(_ change: (inout ComposeExcerpt) -> Void) {
        var excerpt = compose.withLock { $0.take() } ?? ComposeExcerpt()
        change(&excerpt)
        compose.withLock { [excerpt] in $0 = excerpt }
    }

    func recording(_ around: TemplateFiles) -> TemplateFiles {
        TemplateFiles(
            read: { path in
                let bytes = try around.read(path)
                self.template.withLock { $0.files[path] = bytes.map { Data($0) } }
                return bytes
            },
            exists: { path in
                guard around.exists(path) else { return false }
                self.template.withLock { _ = $0.existing.insert(path) }
                return true
            },
            list: { path in
                let names = around.list(path)
                self.template.withLock { $0.folders[path] = names }
                return names
            })
    }
}

extension SourceFile {
    /// Reads the file, and keeps what another machine needs to do the same. It throws the errors that it finds.
    ///
    /// - Parameter lacksInputs: the other machine knows further inputs, so a missing one is no error here.
    public func excerpt(name: String?, inputs: [String: String], lacksInputs: Bool) throws -> Excerpt.Reading {
        try recording(name: name) { source, name in
            guard lacksInputs else { return try source.load(name: name, inputs: inputs) }
            let errors: [Remark] = source.checkOwnFiles(name: name, inputs: inputs).errors
            guard errors.isEmpty else { throw SourceError(errors) }
            return nil
        }
    }

    /// Reads the file for a deployment. A missing value is no error here, because the cluster may have it.
    public func excerptToDeploy(name: String?, inputs: [String: String]) throws -> Excerpt.Reading {
        guard isCompose else { return try excerpt(name: name, inputs: inputs, lacksInputs: true) }
        return try recording(name: name) { source, name in
            if source.isCompose {
                try source.packCompose(name: name, inputs: inputs)
            } else {
                _ = source.checkOwnFiles(name: name, inputs: inputs)
            }
            return nil
        }
    }

    /// Records a reading of the file, and of its ``offer``.
    private func recording(name: String?, _ read: (SourceFile, _ name: String?) throws -> LoadedAssembly?) throws
        -> Excerpt.Reading
    {
        let recorder = ExcerptRecorder()
        var source = self
        source.recorder = recorder
        guard let former = offer.flatMap(opened) else {
            return try reading(recordedBy: recorder, name: name, loaded: read(source, name))
        }
        // The receiver reads this excerpt again, and finds the same errors.
        _ = try? read(source, name)
        // Take the assembly's name from the present reading. Even if the files in `COMPOSE_FILE` have errors, they may name
        // another assembly than the files of the former reading do.
        let assembly: String? = try name ?? composeFile(name: nil, inputs: [:]).outline.name
        var both: Excerpt.Reading = try former.recording(name: assembly, read)
        if omitsPresentReading { return both }
        both.excerpt.newer = Excerpt.Newer(excerpt(recordedBy: recorder))
        let known = Set(both.bundles.map(\.bundle))
        both.bundles += recorder.packedBundles.filter { !known.contains($0.bundle) }
        return both
    }

    private func reading(recordedBy recorder: ExcerptRecorder, name: String?, loaded: LoadedAssembly?) throws
        -> Excerpt.Reading
    {
        let excerpt = excerpt(recordedBy: recorder)
        guard (excerpt.template?.files ?? [:]).values.reduce(0, { $0 + $1.count }) <= Self.maximumBytes else {
            throw SourceError(
                file: shownName, "a gateway takes 64 MiB of a template's files; let its scripts fetch the large ones")
        }
        return try Excerpt.Reading(
            excerpt: excerpt, name: loaded?.specification.name ?? name ?? outline().name ?? "",
            bundles: recorder.packedBundles,
            warnings: loaded?.warnings ?? recorder.advice.withLock { $0.sorted() })
    }

    func excerpt(recordedBy recorder: ExcerptRecorder) -> Excerpt {
        var excerpt = Excerpt(fileName: shownName, content: Data(bytes), bundles: recorder.bundles.withLock { $0 })
        excerpt.compose = recorder.compose.withLock { $0 }
        excerpt.dockerfiles = received?.dockerfiles ?? recorder.dockerfiles.withLock { $0.isEmpty ? nil : $0 }
        guard case .template(let root, let folder, let entry) = form else { return excerpt }
        var template = recorder.template.withLock { $0 }
        (template.root, template.entry) = (root, entry)
        template.folders = template.folders.filter { path, names in
            if !names.isEmpty || received?.template?.folders[path] != nil { return true }
            if let place = importMap?.place(of: path) { return Disk.isFolder(place) }
            return tree == nil && Disk.isFolder("\(folder.isEmpty ? "." : folder)/\(path)")
        }
        excerpt.template = template
        if entry == nil { excerpt.content = Data() }
        return excerpt
    }

    /// Opens an excerpt as an upload. Its empty tree keeps it from the disk.
    init(_ sent: Excerpt) throws {
        let excerpt: Excerpt = sent.newer?.excerpt ?? sent
        let names = [excerpt.fileName, excerpt.template?.root ?? "", excerpt.template?.entry ?? ""]
        guard names.allSatisfy({ $0.utf8.count <= 4_096 }) else {
            throw SourceError(
                file: Upload.usualFileName, field: "excerpt", "a path has at most 4,096 bytes; shorten it")
        }
        let bytes = Array(excerpt.content)
        let form = excerpt.template.map { Form.template(root: $0.root, folder: "", entry: $0.entry) }
        self.init(bytes: bytes, shownName: excerpt.fileName, form: form ?? .assembly(path: ""), tree: FileTree())
        received = excerpt
        fileRule = excerpt.compose?.fileRule
        workingFolder = excerpt.compose?.workingFolder
        listFolder = excerpt.compose?.listFolder
        guard sent.newer != nil else { return }
        var former = sent
        former.newer = nil
        openFormer = { [former] in try SourceFile(former) }
    }

    /// Returns the bundle for the value of a field `files`.
    func bundle(at path: String, among files: ComponentFiles) throws -> FileBundle {
        let bundle: FileBundle
        if received == nil {
            bundle = try files.pack(path)
            recorder?.packed.withLock { $0[path] = files.bundles.first { $0.bundle == bundle } }
            var isContext = false
            if case .context = FileRequest(key: path) { isContext = true }
            if isContext { recorder?.dockerfiles.withLock { $0.merge(files.dockerfiles) { known, _ in known } } }
            if let recorder, let advice = isContext ? files.adviceOnContext(bundle) : files.advice(on: bundle) {
                let paths = FileRequest(key: path).paths.joined(separator: ", ")
                recorder.advice.withLock {
                    _ = $0.insert("the files of \(paths == "." ? "the project" : paths): \(advice)")
                }
            }
        } else if let known = received?.bundles[path] {
            bundle = known
        } else {
            let shown = FileRequest(key: path).paths.joined(separator: ", ")
            if received?.compose?.absent != nil { throw BundleError(Self.adviceOnUnsent(shown)) }
            throw BundleError(
                isKept
                    ? "\(shown) is not among the assembly's files; run megam deploy in its folder, or send an archive"
                    : "megam could not find these files without the secret inputs; give those again by --input")
        }
        recorder?.bundles.withLock { $0[path] = bundle }
        return bundle
    }
}
