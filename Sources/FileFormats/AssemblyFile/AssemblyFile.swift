import LaunchModel

/// # AssemblyFile: from the file that a user writes to the specification that is launched
///
/// ```
///   bytes ──YAMLDocument──▶ nodes with their lines ──FileReader──▶ AssemblySpecification ──complaint──▶ sound
///                                                     ▲
///                                       inputs: defaults, --input
///   text ◀──FileWriter── AssemblySpecification
/// ```
///
/// A file is read whole or refused whole, by an error that names line and field and says what to do
/// (``AssemblyFileError``). Nothing is guessed: unknown fields are refused, with the known one that was likely meant.
///
/// **Texts are taken as they are written.** YAML would make a truth value of `on` and a number of `8080`; here the field
/// decides what it wants, so that `env: {PORT: 8080, ANSWER: on}` is what it looks like.
///
/// **Inputs** appear in the components' values as `${name}`; `$${` stands for `${`. They are put into each word of a
/// command after it has been split, so that an input with spaces stays one argument.
///
/// **Bounds.** A file comes from somebody else's hands as often as not: it has at most 1 MiB, it cannot nest deeply,
/// anchors and aliases (which can grow a small file without limit) are refused, and so is what inputs blow up.
///
/// A field is read in `Reading/` and written in `Writing/`, and `RoundTripTests` sends every field there and back.
///
/// The module is pure. `megam` reads the file and stores the result.
public enum AssemblyFile {
    /// The largest file that is read, and the most that inputs may make of one.
    public static let maximumBytes = 1 << 20

    /// Packs the files of a field, named by the key of a ``FileRequest``. The text of its error is shown at that field.
    public typealias FilePacker = (_ path: String) throws -> FileBundle

    /// The packer for an assembly's file that has no folder around it.
    public static func refuseFiles(_ path: String) throws -> FileBundle {
        let shown = FileRequest(key: path).paths.joined(separator: ", ")
        throw RecordError("\(shown) cannot be read from here; launch the file with megam from its folder")
    }

    /// Reads an assembly's file.
    ///
    /// - Parameters:
    ///   - bytes: what the file holds.
    ///   - file: what errors call it.
    ///   - name: the assembly's name, in place of the file's.
    ///   - inputs: in place of the file's defaults.
    ///   - packFiles: called for each field `files`.
    /// - Returns: a specification without complaint.
    public static func read(
        _ bytes: [UInt8], file: String, name: String? = nil, inputs: [String: String] = [:],
        packFiles: @escaping FilePacker = refuseFiles
    ) throws(AssemblyFileError) -> AssemblySpecification {
        let root = try YAMLDocument.compose(bytes, file: file)
        let reader = FileReader(file: file, packFiles: packFiles)
        let fields = try reader.fields(
            of: root, path: "",
            known: [
                "name", "inputs", "components", "policies", "names", "cross-networks", "own-addresses", "env",
                "keep-revisions",
            ])
        try reader.readInputs(fields["inputs"], given: inputs, whole: root)
        let written = try fields["name"].flatMap { field throws(AssemblyFileError) in
            field.isNull ? nil : try reader.literalText(field)
        }
        guard let name = name ?? written else {
            throw reader.complaint(
                at: root.mark, "name", "is missing; write `name: hello` at the top, or give --name NAME")
        }
        if let text = Names.complaint(about: name) {
            throw reader.complaint(at: name == written ? fields["name"]?.mark : nil, "name", text)
        }
        reader.assemblyName = name
        guard let components = fields["components"], !components.isNull else {
            throw reader.complaint(at: root.mark, "components", "is missing; an assembly needs at least one component")
        }
        var specification = AssemblySpecification(
            name: name, inputs: reader.inputs, components: try reader.components(components))
        try reader.share(fields, among: &specification.components)
        specification.resolveReplicaBindings()
        specification.declaredSecrets = reader.declaredSecrets.isEmpty ? nil : reader.declaredSecrets
        specification.policies = try reader.policies(fields["policies"], of: specification)
        specification.keepRevisions = try reader.quantity(fields["keep-revisions"], Quantity.wholeNumber)
        if let complaint = specification.complaint(named: name) { throw reader.located(complaint) }
        return specification
    }
}
