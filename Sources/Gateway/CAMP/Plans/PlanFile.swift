import AssemblySources
import Bundles
import LaunchModel

/// A plan that was read, and the assembly's file that it stands for.
struct PlanFile {
    private static let sections = ["inputs", "policies"]

    let labels: Labels
    /// The attributes of the plan's resource, without its labels.
    let attributes: [String: JSONTree]
    private let source: SourceFile
    /// nil if the plan brings an assembly's file, whose errors have their own lines.
    private let translation: Translation?
    /// The plan as its author wrote it.
    private let text: String?

    init(_ bytes: [UInt8]) throws {
        let package = try PlanPackage(bytes)
        let root = try PlanValue.parse(package.plan)
        text = try? KeptFile.text(of: package.plan)
        let version = try root.required("camp_version", example: CAMP.version)
        guard try version.text() == CAMP.version else { throw version.complaint("must be \(CAMP.version)") }
        let fields = try root.fields(
            ["name", "description", "tags", "camp_version", "origin", "artifacts", "services"]
                + Self.sections.map { Artifact.keyPrefix + $0 })
        let sections = Self.sections.compactMap { name in
            fields[Artifact.keyPrefix + name].map { (key: name, value: $0) }
        }
        let services = try Services(fields["services"])
        let list = try root.required("artifacts", example: "[{artifact_type: …, content: …}]")
        let artifacts = try list.items().enumerated().map { try Artifact($1, number: $0 + 1, services: services) }
        guard let first = artifacts.first else { throw list.complaint("a plan needs at least one artifact") }

        if let assembly = artifacts.first(where: { $0.type == .assembly }) {
            guard artifacts.count == 1, sections.isEmpty else {
                throw assembly.whole.complaint(
                    "an assembly stands alone; move other artifacts, inputs and policies into its file")
            }
            (source, translation) = (try Self.open(assembly, in: package), nil)
        } else {
            let translation = try Translation(artifacts, sections: sections, of: root, in: package)
            (source, self.translation) = (try translation.source(), translation)
        }
        let given = try fields["name"]?.text()
        let inner = given == nil ? try? source.outline().name : nil
        labels = try Labels(
            name: given ?? inner ?? first.name, description: fields["description"]?.text(),
            tags: fields["tags"]?.items().map { try $0.text() })
        if let complaint = labels.complaint { throw (fields["name"] ?? root).complaint(complaint) }
        var attributes: [String: JSONTree] = [:]
        for key in ["camp_version", "origin"] { attributes[key] = try fields[key].map { .text(try $0.text()) } }
        for key in ["artifacts", "services"] { attributes[key] = try fields[key]?.json() }
        self.attributes = attributes
    }

    /// Throws the errors that can be found without the name and the inputs of a launch.
    func check() throws {
        let errors = source.check(name: "plan", inputs: [:]).errors
        guard errors.isEmpty else { throw located(errors) }
    }

    func load(name: String, inputs: [String: String], waiting: SettingOrder) throws -> LoadedAssembly {
        do {
            var loaded = try source.load(name: name, inputs: inputs, waiting: waiting)
            if translation != nil { loaded.file?.plan = text }
            return loaded
        } catch let error as SourceError {
            throw located(
                try Redaction(inputs: inputs, declared: try? source.outline().declaredSecrets).hide(in: error.errors))
        }
    }

    private func located(_ errors: [Remark]) -> SourceError { translation?.located(errors) ?? SourceError(errors) }

    private static func open(_ artifact: Artifact, in package: PlanPackage) throws -> SourceFile {
        let path: String
        let bytes: [UInt8]?
        if case .data(let data) = artifact.content {
            (path, bytes) = (package.folder + artifact.name, data)
        } else {
            path = try package.path(of: artifact.place)
            bytes = package.tree.file(at: path)
        }
        guard let bytes else { throw artifact.place.complaint("is a folder; name the assembly's file") }
        return try Archive.isArchive(bytes)
            ? SourceFile(upload: bytes, fileName: path, entry: nil) : SourceFile(bytes, at: path, in: package.tree)
    }
}
