import AssemblyFile
import LaunchModel

/// An assembly's current revision as a file. An update with the unchanged text changes nothing.
public struct EditableFile: Codable, Sendable {
    public var name: String
    public var revision: Int
    /// For If-Match.
    public var etag: String
    public var editable = false
    public var text: String?
    public var fileName: String?
    /// Why there is no text.
    public var reason: String?
    /// The ways in which the text differs from the file that was launched.
    public var notes: [String] = []
    /// The inputs whose values are left out. They keep them unless the update gives new ones.
    public var secretInputs: [String]

    public init(_ specification: AssemblySpecification, version: String) {
        let writer = FileWriter(specification)
        (name, revision, etag) = (specification.name, specification.revisionNumber, "\"\(version)\"")
        secretInputs = writer.withheld.keys.sorted()
        guard specification.outputs == nil, !specification.components.contains(where: { $0.runsLifecycle == true })
        else {
            reason =
                "\(name) comes from a TOSCA template, which is not stored; update it with the changed template or CSAR"
            return
        }
        let text = writer.text
        guard Self.reads(text, inputs: writer.withheld, as: specification) else {
            reason = "\(name) cannot be written as a file without changing it; update it with its own file"
            return
        }
        (editable, self.text, fileName) = (true, text, "\(name).yaml")
        if specification.inputs.count > secretInputs.count {
            notes.append("the inputs are already put into the components, so change their values there")
        }
        if !secretInputs.isEmpty {
            notes.append(
                "secret inputs keep their values unless you give new ones: \(secretInputs.joined(separator: ", "))")
        }
        if specification.components.contains(where: { $0.files != nil }) {
            notes.append("`files: bundle:…` keeps the present files; to change them, upload an archive")
        }
    }

    /// Returns a policy as a file for `megam policy set`.
    public static func text(of policy: Policy, in specification: AssemblySpecification) -> String {
        FileWriter(specification).text(of: policy)
    }

    /// The text is read back, so a field that the writer does not know can never be dropped silently.
    private static func reads(_ text: String, inputs: [String: String], as original: AssemblySpecification) -> Bool {
        let read = try? AssemblyFile.read(Array(text.utf8), file: "", inputs: inputs) { path in
            try original.components.compactMap(\.files).first { path == "bundle:\($0.digest)" }
                ?? AssemblyFile.refuseFiles(path)
        }
        guard var read else { return false }
        (read.revision, read.givenInputs) = (original.revision, original.givenInputs)
        // The first release did not mark a limit as the user's own, and an update ignores the mark.
        for (index, old) in zip(read.components.indices, original.components)
        where read.components[index].restart.limit == old.restart.limit {
            read.components[index].restart.hasOwnLimit = old.restart.hasOwnLimit
        }
        return read == original
    }
}
