/// One YAML file of a template.
struct Document {
    var root: Element
    var fields: Fields
    var imports: [(path: String, prefix: String?)] = []
    /// The URLs by name.
    var repositories: [String: String] = [:]
    /// An import that could not be read, which may be why a type is unknown.
    var failedImport: Element?

    var path: String { root.place.file }
}

/// Reads a template and all that it imports. Each file is read once, so circles do no harm.
final class DocumentLoader {
    private static let versions = (0...3).reversed().map { "tosca_simple_yaml_1_\($0)" }
    /// Drafts of 1.0 had these beside `metadata`.
    private static let looseMetadata = [
        "template_name", "template_author", "template_version", "tosca_default_namespace",
    ]
    private static let keys =
        [
            "tosca_definitions_version", "namespace", "metadata", "description", "dsl_definitions", "repositories",
            "imports", "topology_template",
        ] + TypeKind.allCases.map(\.section) + looseMetadata

    private let files: TemplateFiles
    private let report: Report
    private var documents: [Document] = []
    private var isReadable: [String: Bool] = [:]
    private var totalBytes = 0

    init(files: TemplateFiles, report: Report) { (self.files, self.report) = (files, report) }

    /// The first entry and then the other files; empty if that entry cannot be read.
    func load(_ entries: [String]) -> [Document] {
        for path in entries where !open(path, for: Element(.map([]), at: Element.Place(file: path))) { return [] }
        var index = 0
        while index < documents.count {
            let section = documents[index].fields["imports"]
            let items =
                section?.isMap == true && section?["file"] == nil
                ? report.named(section, as: .list).map(\.value) : report.list(section)
            for item in items where !follow(item, from: index) { documents[index].failedImport = item }
            index += 1
        }
        if !documents.isEmpty { documents[0].imports += entries.dropFirst().map { ($0, nil) } }
        return documents
    }

    private func follow(_ item: Element, from index: Int) -> Bool {
        let keys = ["file", "repository", "namespace_prefix", "namespace_uri"]
        // Version 1.0 gives each import a name.
        let definition =
            item.onlyEntry.flatMap { keys.contains($0.key.name) && !$0.value.isMap ? nil : $0.value } ?? item
        let fields = report.fields(definition, keys, short: "file", required: ["file"])
        guard let file = fields["file"], let written = report.text(file) else { return false }
        if written.hasPrefix("tosca-normative-types:") {
            report.warn(file, "the normative types are built in, so this import is ignored")
            return true
        }
        guard let path = locate(written, at: file, repository: fields["repository"], from: index) else { return false }
        documents[index].imports.append((path, report.text(fields["namespace_prefix"])))
        return open(path, for: file)
    }

    /// Returns the path of an import, or reports why it has none.
    private func locate(_ written: String, at file: Element, repository: Element?, from index: Int) -> String? {
        if repository == nil, !TemplateFiles.isRemote(written) {
            if let path = files.find(written, from: file.place.file) { return path }
            report.error(file, files.absence(of: written, from: file.place.file, report: report))
            return nil
        }
        var url = written
        if let repository, !TemplateFiles.isRemote(written) {
            let known = documents[index].repositories.merging(documents[0].repositories) { own, _ in own }
            guard let base = known[repository.name] else {
                report.error(repository, report.unknown("repository", repository.name, among: known.keys))
                return nil
            }
            url = (base.contains("://") ? "" : "https://") + base + (base.hasSuffix("/") ? "" : "/") + written
        }
        if let path = TemplateFiles.mirror(of: url), files.exists(path) { return path }
        let folder = String(url[..<(url.lastIndex(of: "/") ?? url.endIndex)]).abridged
        report.error(
            file,
            "\(url.abridged) is remote, and nothing is fetched; save it in a folder and give megam --import-map \(folder)=FOLDER"
        )
        return nil
    }

    private func open(_ path: String, for element: Element) -> Bool {
        if let known = isReadable[path] { return known }
        isReadable[path] = false
        let hasRoom = { self.isReadable.count <= Limits.files && self.totalBytes <= Limits.totalBytes }
        let bytes = hasRoom() ? files.bytes(of: path, for: element, report: report) : nil
        totalBytes += min(bytes?.count ?? 0, TOSCA.maximumFileBytes)
        guard hasRoom() else {
            report.error(element, "a template has at most \(Limits.files) files of 16 MiB together; import fewer")
            return false
        }
        guard let bytes, let root = Composer.compose(bytes, file: path, report: report),
            report.spend(root.size, at: element), acceptsVersion(of: root)
        else { return false }
        let fields = report.fields(root, Self.keys, required: documents.isEmpty ? ["tosca_definitions_version"] : [])
        var document = Document(root: root, fields: fields)
        for loose in Self.looseMetadata.compactMap({ fields[$0] }) { report.warn(loose, "belongs under metadata") }
        for (key, value) in report.named(fields["repositories"], as: .map) {
            let repository = report.fields(
                value, ["description", "url", "credential"], short: "url", required: ["url"])
            document.repositories[key.name] = report.text(repository["url"]) ?? ""
        }
        documents.append(document)
        isReadable[path] = true
        return true
    }

    /// A misspelt version is an error like any other. Another language ends the reading, since all of it would be wrong.
    private func acceptsVersion(of root: Element) -> Bool {
        guard let element = root["tosca_definitions_version"]?.nonNull, let version = report.text(element) else {
            return true
        }
        let addresses = (0...3).map { "http://docs.oasis-open.org/tosca/ns/simple/yaml/1.\($0)" }
        if (Self.versions + addresses).contains(version) { return true }
        let supported = "write the template in tosca_simple_yaml_1_0 to tosca_simple_yaml_1_3"
        if let meant = Self.versions.first(where: { version.hasPrefix($0 + "_") }) {
            report.warn(element, "\(version.abridged) is read as \(meant)")
        } else if version.hasPrefix("tosca_2") {
            report.error(element, "TOSCA 2.0 is not supported; \(supported)")
            return false
        } else if !documents.isEmpty {
            report.warn(element, "unknown version \(version.abridged); the file is read as tosca_simple_yaml_1_3")
        } else {
            let near = report.nearest(to: version, among: Self.versions)
            report.error(
                element, "unknown version \(version.abridged); \(near.map { "did you mean \($0)?" } ?? supported)")
            return near != nil
        }
        return true
    }
}
