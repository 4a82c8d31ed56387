import TOSCAModel
import TextParsing

/// # TOSCA: from the files of a service template to its resolved topology
///
/// It reads the Simple Profile in YAML, versions 1.0 to 1.3. Each folder is one stage:
///
/// ```
///   Syntax   bytes to YAML elements that know their place
///   Files    the entry of a CSAR, and all that it imports
///   Types    definitions, each merged with its ancestors
///   Graph    nodes, the targets of their requirements, substitutes
///   Values   functions, data types, constraints
///   Result   the Topology, with operations, policies and workflows
/// ```
///
/// No stage stops at an error. It reports the error and goes on without the broken part, and later stages keep quiet
/// about that part. Chains of imports, types, copies and functions are followed in loops; only the nesting of a value
/// and of substitutes uses the stack, within the bounds of `Limits`.
///
/// The module does no I/O of its own: files come from ``TemplateFiles``, and nothing is fetched. An import by
/// URL is looked up among them, at ``TemplateFiles/mirror(of:)``.
public enum TOSCA {
    /// The largest YAML file that is read.
    public static let maximumFileBytes = 4 << 20

    /// Whether a file is meant as TOSCA rather than as an assembly file, even if it is broken.
    public static func isTemplate(_ bytes: [UInt8]) -> Bool {
        let signs = ["tosca_", "topology_template", "node_types"]
        if let root = Composer.compose(bytes, file: "", report: Report()), root.isMap {
            return root.entries?.contains { signs.contains(where: $0.key.name.hasPrefix) } == true
        }
        let text = (try? TextFile.decode(bytes)) ?? String(decoding: bytes, as: UTF8.self)
        return text.split(whereSeparator: \.isNewline).contains { line in
            signs.contains(where: line.hasPrefix)
                || line.drop { !$0.isLetter && $0 != "#" }.hasPrefix("tosca_definitions")
        }
    }

    /// Reads a service template.
    ///
    /// - Parameters:
    ///   - entry: the path of the template; nil for a CSAR, which names its own entry.
    ///   - files: the package around it.
    ///   - inputs: in place of the defaults. Lists and maps are written as YAML or JSON.
    ///   - requiresInputs: if false, a required input without a value is no error and stays unknown.
    /// - Returns: the topology with all errors and warnings.
    public static func read(
        entry: String?, in files: TemplateFiles, inputs: [String: String] = [:], requiresInputs: Bool = true
    ) -> Reading {
        let report = Report()
        let entries = entry.map { [$0] } ?? CSAR.entries(of: files, report: report)
        var topology = Topology(at: SourcePosition(file: entries.first ?? ""))
        let documents = DocumentLoader(files: files, report: report).load(entries)
        if let main = documents.first {
            let catalog = TypeCatalog(documents, report: report)
            Evaluator(catalog: catalog, report: report).checkDefinitions()
            let builder = GraphBuilder(catalog: catalog, report: report)
            let graph = builder.build(main, inputs: inputs, requiresInputs: requiresInputs)
            topology = TopologyWriter(catalog: catalog, files: files, report: report).topology(of: graph)
        }
        return Reading(entry: entries.first ?? "", topology: topology, errors: report.errors, warnings: report.warnings)
    }
}

/// The result of reading a template.
public struct Reading: Sendable {
    /// The path of the template within its package; empty if a CSAR has none.
    public var entry: String
    /// If there are errors, it holds the parts that could be read, without substitutes, and must not be launched.
    public var topology: Topology
    /// By file and line.
    public var errors: [Finding]
    /// Forms that were taken although the specification has them otherwise, and choices that were made for the author.
    public var warnings: [Finding]
}

/// The bounds that keep a small file from taking all stack, memory or time. docs/standards/tosca.md states them.
enum Limits {
    static let files = 1000
    static let totalBytes = 16 << 20
    static let yamlDepth = 48
    /// The values of one file, with aliases written out. A long text counts as several.
    static let yamlValues = 1_000_000
    static let valueDepth = 32
    static let ancestors = 64
    static let substitutionDepth = 8
    /// The values that are made or compared when inheritance, copies, substitutes and functions are written out.
    static let steps = 5_000_000
    static let findings = 1000
}
