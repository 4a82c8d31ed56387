import AssemblyFile
import Bundles
import Foundation
import LaunchModel
import Operations
import SecretRedaction
import TOSCA

/// The revision that an update starts from.
public struct EarlierRevision: Sendable {
    public let specification: AssemblySpecification
    /// nil if the revision has none, or the update does not need it.
    public let file: KeptFile?
    /// Values for inputs that a gateway has added to the file that it wrote from this revision's values.
    public var addedInputs: [String: String] = [:]
    private var packedFiles: [String: Data] = [:]
    /// Why some packed files are missing.
    private var fetchFailure: String?

    public init(_ specification: AssemblySpecification, file: KeptFile? = nil) {
        self.specification = specification
        self.file = file
    }

    /// Reads the current revision's file from the store.
    public init(_ assembly: Assembly, in store: LaunchStore) async throws {
        self.init(
            assembly.specification, file: try await store.source(of: assembly).flatMap { try? KeptFile(json: $0) })
    }

    /// Returns the revision for an update that brings all its files.
    public static func forUpdate(of assembly: Assembly, in store: LaunchStore) async throws -> Self {
        guard needsFile(of: assembly.specification) else { return Self(assembly.specification) }
        return try await Self(assembly, in: store)
    }

    /// Whether such an update must know the kept file. Settings let a required file be missing, and the kept one shows what
    /// would be lost. That of a compose project shows how its files were chosen.
    package static func needsFile(of revision: AssemblySpecification) -> Bool {
        revision.settings != nil || revision.components.contains(where: \.followsCompose)
    }

    /// Returns the kept file.
    public func requireFile() throws(OperationError) -> KeptFile {
        if let file { return file }
        throw OperationError(
            .refused,
            "the file of revision \(specification.revisionNumber) of \(specification.name) is not kept; "
                + "give it once with megam deploy")
    }

    /// Gets a template's large artifacts out of the revision's bundles. A failure counts only if an artifact is read.
    public mutating func fetchPackedFiles(_ fetch: (FileBundle) async throws -> PackedBundle) async {
        let wanted = Dictionary(grouping: file?.package?.packed ?? [:], by: \.value).mapValues { $0.map(\.key) }
        let count = file?.package?.packed.count ?? 0
        for bundle in Set(specification.components.compactMap(\.files)) where packedFiles.count < count {
            do {
                for packed in try await fetch(bundle).files() {
                    guard let paths = wanted[Data(packed.digest)] else { continue }
                    let content = try Data(packed.read())
                    for path in paths { packedFiles[path] = content }
                }
            } catch { fetchFailure = "\(error)" }
        }
    }

    /// Reads the kept file with other inputs. Counts and policies that commands have set stay.
    ///
    /// - Throws: ``SourceError`` or `OperationError`.
    public func load(inputs: [String: String], resetting reset: [String]) throws -> LoadedAssembly {
        let source = try open(text: requireFile().text)
        return try source.load(name: specification.name, inputs: inputs, resetting: reset, after: self, isEdit: true)
    }

    /// Whether a text is of the kept file's form, so that it can take that file's place.
    func accepts(_ text: String) -> Bool {
        guard let file, text.utf8.count <= TOSCA.maximumFileBytes else { return false }
        return TOSCA.isTemplate(Array(text.utf8)) == (file.package != nil)
    }

    /// Opens a text among the files that are kept with the revision.
    func open(text: String) throws -> SourceFile {
        let file = try requireFile()
        var excerpt = file.excerpt(text: text, packedFiles: packedFiles)
        excerpt.bundles.merge(specification.referencedBundles) { _, present in present }
        var source = try SourceFile(excerpt)
        source.isKept = true
        if text != file.text, source.workingFolder == nil { source.workingFolder = "." }
        let advice = "\(fetchFailure ?? "the nodes do not have it"); update with the template itself"
        for path in (file.package?.packed ?? [:]).keys where packedFiles[path] == nil {
            source.unreadable[path] = advice
        }
        return source
    }

    /// Returns the specification with every input marked as given whose value a file's default would not bring back.
    func carrying(into outline: AssemblyOutline, from source: SourceFile) throws -> AssemblySpecification {
        var earlier = specification
        if source.isUpload {
            // A file that a gateway wrote leaves secrets without a value, even those that came from defaults.
            let filter = SecretFilter(SecretInputs.values(of: [earlier]))
            let unseen = earlier.inputs.filter {
                filter.hide($0.value) != $0.value && outline.inputs[$0.key] == .some(nil)
            }
            earlier.givenInputs? += unseen.keys
        }
        guard source.isKept, let file else { return earlier }
        // An input whose value differs from the kept file's default counts as given. An update that made no new revision may
        // have replaced the file, and passed the old default as an input.
        let defaults = try open(text: file.text).outline().inputs
        let differing = specification.inputs.filter { name, value in
            // The default of a template or of a compose file may be computed from other inputs.
            if defaults[name] == GeneratedInputs.placeholder(for: name) { return false }
            return file.package == nil && file.compose == nil ? defaults[name] != value : defaults[name] == .some(nil)
        }
        earlier.givenInputs = (earlier.givenInputs ?? []) + differing.keys
        return earlier
    }

    /// Reads the kept file as the revision did, to learn what commands have changed since.
    func asWritten() throws -> AssemblySpecification {
        specification.isFromFile || file == nil ? specification : try loadAgain().specification
    }

    /// Reads the kept file with the inputs that the revision was given.
    func loadAgain() throws -> LoadedAssembly {
        let (source, inputs) = try openAgain()
        return try source.load(name: specification.name, inputs: inputs)
    }

    /// Returns the kept file with the revision's settings, and the other inputs that it was given.
    func openAgain() throws -> (source: SourceFile, inputs: [String: String]) {
        var source = try open(text: requireFile().text)
        let outline = try source.outline()
        var earlier = try carrying(into: outline, from: source)
        source.settings = SettingValues(of: specification)
        for name in source.settings.values.keys { earlier.inputs[name] = nil }
        return (source, try CarriedInputs(given: [:], reset: [], outline: outline, earlier: earlier).values)
    }
}
