import AssemblyFile
import AssemblySources
import LaunchModel
import Operations
import SecretRedaction

/// An assembly's current revision as a file. An update with the unchanged text changes nothing.
public struct EditableFile: Codable, Sendable {
    public var name: String
    public var revision: Int
    /// For If-Match.
    public var etag: String
    public var editable = false
    /// true for the file as its author wrote it; false for a text that was written from the revision's values.
    public var original = false
    public var text: String?
    public var fileName: String?
    /// The CAMP plan that the text was translated from.
    public var plan: String?
    /// Why there is no text.
    public var reason: String?
    /// Things to know before the text is edited.
    public var notes: [String] = []
    /// The inputs whose values are hidden. They keep them unless the update gives new ones.
    public var secretInputs: [String]

    private init(describing specification: AssemblySpecification, version: String) {
        name = specification.name
        revision = specification.revisionNumber
        etag = "\"\(version)\""
        let filter = SecretFilter(SecretInputs.values(of: [specification]))
        secretInputs = specification.inputs.filter { filter.hide($0.value) != $0.value }.keys.sorted()
    }

    /// Shows a revision's own file. It is for operators only, because a default or a comment may be a secret.
    public init(_ file: KeptFile, of specification: AssemblySpecification, version: String) {
        self.init(describing: specification, version: version)
        editable = true
        original = true
        text = file.text
        fileName = file.fileName
        plan = file.plan
        if plan != nil { notes.append("this file was translated from a CAMP plan") }
        if !specification.isFromFile, specification.revision?.restores == nil {
            notes.append(
                "counts or policies may differ from this file; a policy stays unless you edit it here; "
                    + "a deployment keeps a scaled count even if you edit it here, so scale again to change it")
        }
        let others = file.otherFiles.map { $0 == "." ? "the project's folder" : $0 }
        if !others.isEmpty {
            let names = others.prefix(5).joined(separator: ", ") + (others.count > 5 ? " …" : "")
            notes.append("these files are kept with it: \(names); to change them, upload an archive")
        }
    }

    /// Writes a file from a revision's values, without any secret.
    public init(_ specification: AssemblySpecification, version: String) {
        self.init(describing: specification, version: version)
        guard specification.outputs == nil, !specification.components.contains(where: { $0.runsLifecycle == true })
        else {
            reason =
                "\(name) comes from a TOSCA template, which is not kept or is shown only to operators; "
                + "update it with the template or CSAR"
            return
        }
        let file = FileWriter(specification).file()
        guard file.reads(as: specification) else {
            reason = "\(name) cannot be written as a file without changing it; update it with its own file"
            return
        }
        editable = true
        text = file.text
        fileName = "\(name).yaml"
        notes.append("this text is written from the revision's values; it is not the file that was launched")
        if !specification.inputs.isEmpty {
            notes.append("the inputs are already put into the components, so change their values there")
        }
        if !file.added.isEmpty {
            let names = file.added.keys.sorted()
            secretInputs = (secretInputs + names).sorted()
            notes.append(
                "values that contain a secret are inputs of their own, and stay unless you give new ones: "
                    + names.joined(separator: ", "))
        }
        if !specification.referencedBundles.isEmpty {
            notes.append("`bundle:…` keeps the present files; to change them, upload an archive")
        }
    }

    /// Returns the text that is written from a revision's values, and the values of the inputs that it adds.
    public static func written(from specification: AssemblySpecification) -> (text: String, added: [String: String]) {
        let file = FileWriter(specification).file()
        return (file.text, file.added)
    }

    /// Returns a policy as a file for `megam policy set`.
    public static func text(of policy: Policy, in specification: AssemblySpecification) -> String {
        FileWriter(specification).text(of: policy)
    }
}
