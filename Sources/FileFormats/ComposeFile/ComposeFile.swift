import AssemblyFile
import LaunchModel
import SecretRedaction
import TextParsing

/// # ComposeFile: from a file of Docker Compose to our own form
///
/// ```
///   bytes ──YAMLReader──▶ Element ──Translator──▶ OwnForm ──▶ text ──AssemblyFile──▶ AssemblySpecification
///                                       ▲                      └──▶ megam convert
///                      Variables: inputs and settings, the shell, .env, kept values
/// ```
///
/// A launch reads the same text that `megam convert` prints, so the two cannot differ. Each line of that text remembers
/// its origin, and so every error names a line of the compose file.
///
/// A key is kept, or it is refused by name, or a warning says that it has no effect. All refusals are reported together.
///
/// The module is pure. It sees the disk and the environment only through ``Surroundings``.
public struct ComposeFile {
    /// The names under which a folder holds its compose file, in the order of preference.
    public static let usualNames = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"]

    /// The files and variables around a compose file. Paths are relative to its folder.
    public struct Surroundings {
        /// The name of the folder, which is the default name of the assembly.
        public var folderName: String?
        /// Returns nil if there is no such file.
        public var read: (_ path: String) throws -> [UInt8]? = { _ in nil }
        /// Returns nil if there is neither a file nor a folder.
        public var isFolder: (_ path: String) -> Bool? = { _ in nil }
        /// Returns a variable of the shell.
        public var variable: (_ name: String) -> String? = { _ in nil }
        /// Returns the folder for which `${PWD}` stands in a path; nil if it is a plain variable, as in release 0.5.
        package var workingFolder: () -> String? = { nil }

        /// The settings of the whole assembly. They count as given inputs, but the file need not use them.
        public var settings: [String: String] = [:]
        /// The components that have settings of their own.
        public var componentsWithSettings: Set<String> = []
        /// The paths of the files of `env_file` that have settings of their own.
        package var filesWithSettings: Set<String> = []
        /// ``settings`` stand in for every missing `env_file`, as in release 0.5, and not only for a project's only one.
        package var settingsFillEveryFile = false
        package var advice = ValueAdvice.folder
        public var kept = KeptValues()
        /// A later reading has the cluster's values, so this one tolerates a missing `env_file` or secret's file.
        public var lacksValues = false

        /// The files to merge over it, in order.
        public var overlays: [String] = []
        /// The parent folder whose `COMPOSE_FILE` has chosen this file; nil if it was chosen otherwise. That folder's `.env`
        /// wins over the file's own.
        package var listFolder: String?
        /// False if the caller explains why `COMPOSE_FILE` has no effect.
        package var warnsOfList = true
        /// The rules of the release that has kept the file: 1 for release 0.3, 2 for 0.4, and 3 for 0.5. The file keeps
        /// the meaning that it had then, so that a new input changes nothing else.
        public var reading = 4

        var isFirstReading: Bool { reading < 2 }
        /// Whether terminals, modes, networks, ranges of ports, a lone service's `expose`, `cpu_shares` and containers' names count,
        /// and whether `read_only`, `tmpfs` and `volumes_from` are as strict as on Docker.
        var isThirdReading: Bool { reading >= 3 }
        /// Whether a later file's `null`, a later device, secret or config at the same path, a tmpfs's `read_only` and a bare
        /// `COMPOSE_PROJECT_NAME` count as in Compose.
        var isFourthReading: Bool { reading >= 4 }

        public init() {}
    }

    /// The refusals, in the order of their lines.
    public let errors: [AssemblyFileError]
    /// An error for each required variable without a value, by the variable's name.
    public let missing: [String: AssemblyFileError]
    /// Whether the translation lacks a part, because a missing variable decides it.
    public let dependsOnMissing: Bool
    public let warnings: [AssemblyFileError]
    /// The relative paths of its files of variables and of secrets, which should not travel with other files.
    public let privateFiles: Set<String>
    public let outside: OutsideValues
    package let use: VariableUse
    /// Whether the file uses a variable that has neither a value nor a default.
    public let hasUnsetVariables: Bool
    private let file: String
    private let name: String?
    private let inputs: [String: Variables.Input]
    /// The fields after `name` and `inputs`.
    private let body: OwnForm
    /// The inputs that `.env` makes from generated ones. Their values are wrong until those have theirs.
    private let derivedInputs: [String]

    /// Whether a file is meant as a compose file, even if it is broken.
    public static func isMeant(_ bytes: [UInt8]) -> Bool {
        guard bytes.count <= AssemblyFile.maximumBytes, let text = try? TextFile.decode(bytes),
            text.contains("services") || text.contains("include")
        else { return false }
        if let keys = try? YAMLReader.read(bytes, file: "").entries().map(\.key) {
            return (keys.contains("services") || keys.contains("include")) && !keys.contains("components")
        }
        let lines = text.split(whereSeparator: \.isNewline)
        return lines.contains { $0.hasPrefix("services:") } && !lines.contains { $0.hasPrefix("components:") }
    }

    /// Translates a file.
    ///
    /// - Parameters:
    ///   - file: its name in errors.
    ///   - name: the assembly's name, in place of the file's.
    ///   - inputs: values for variables, in place of those of the shell and of `.env`.
    /// - Throws: `AssemblyFileError` if the YAML or `.env` cannot be read. Other faults are in ``errors``.
    public init(_ bytes: [UInt8], file: String, name: String?, inputs: [String: String], in around: Surroundings) throws
    {
        let translator = Translator(file: file, given: inputs, around: around)
        body = try translator.translate(YAMLReader.read(bytes, file: file), name: name)
        self.file = file
        self.name = translator.variables.projectName
        self.inputs = translator.variables.inputs
        derivedInputs = translator.variables.inputs.keys.filter(translator.variables.isMadeFromGenerated)
        missing = translator.variables.missing
        dependsOnMissing = translator.skippedValues
        privateFiles = translator.privateFiles
        outside = translator.outside
        use = translator.use
        hasUnsetVariables = !translator.variables.missing.isEmpty || !translator.variables.unset.isEmpty
        errors = Self.ordered(translator.errors)
        // Drop the "not set" warnings about generated variables. They arise because `.env` is read before the file declares
        // them, and its lines get their values at the launch.
        let unset = translator.variables.unset.filter { !translator.variables.generated.contains($0.key) }
        warnings = Self.ordered(translator.warnings + unset.values)
    }

    /// The name, and the inputs with their present values.
    public var outline: AssemblyOutline {
        var outline = AssemblyOutline(name: name, inputs: inputs.mapValues(\.value))
        outline.declaredSecrets = inputs.compactMapValues(\.isSecret)
        return outline
    }

    /// The variables with `generate: true`, also those that are set.
    public var generatedInputs: Set<String> { Set(inputs.filter(\.value.isGenerated).keys) }

    /// Reads the translation. It counts only if there are no ``errors``, and no variable is ``missing``.
    ///
    /// - Returns: with the specification, the warnings of our own form about its policies, sizes and files.
    public func read(
        advice: (FileBundle) -> String?, adviceOnContext: (FileBundle) -> String? = { _ in nil },
        packFiles: @escaping AssemblyFile.FilePacker
    )
        throws(AssemblyFileError) -> (
            specification: AssemblySpecification, warnings: [AssemblyFileError]
        )
    {
        guard name != nil else {
            throw Place(file: file, path: "name").error(
                "is missing; write `name: shop` at the top, or give --name NAME")
        }
        let lines = head(declaring: inputs.mapValues { Variables.Input(isSecret: $0.isSecret) }) + body.lines()
        let bytes = Array(lines.map(\.text).joined(separator: "\n").utf8)
        func located(_ error: AssemblyFileError) -> AssemblyFileError {
            let index = (error.line ?? 0) - 1
            return (lines.indices.contains(index) ? lines[index].origin : Place(file: file, path: error.field)).error(
                error.text)
        }
        do {
            let specification = try AssemblyFile.read(
                bytes, file: file, inputs: inputs.mapValues { $0.value ?? "" }, packFiles: packFiles)
            let all = AssemblyFile.warnings(
                about: specification, readFrom: bytes, file: file, adviceOnFiles: advice,
                adviceOnContext: adviceOnContext)
            let apt = all.filter {
                $0.field.hasPrefix("policies.") || [".options.", ".mounts."].contains(where: $0.field.contains)
                    || [".memory", ".files", ".build"].contains(where: $0.field.hasSuffix)
            }
            return (specification, apt.map(located))
        } catch { throw located(error) }
    }

    /// Packs the files of all components, also if the translation cannot be read as a whole for lack of a value.
    public func packFiles(_ pack: @escaping AssemblyFile.FilePacker) {
        guard case .map(let components)? = body["components"] else { return }
        for component in components.entries {
            guard case .map(let fields) = component.value else { continue }
            for field in fields.entries where ["build", "files", "volumes"].contains(field.key) {
                var form = OwnForm()
                form.set(["components", component.key, field.key], field.value, from: field.origin)
                if field.key != "build" {
                    form.set(["components", component.key, "image"], .text("any"), from: field.origin)
                }
                var values: [String: String] = [:]
                for name in form.namedInputs { values[name] = inputs[name].map { $0.value ?? "" } }
                let lines = head(declaring: values.mapValues { _ in Variables.Input() }) + form.lines()
                let bytes = Array(lines.map(\.text).joined(separator: "\n").utf8)
                // This read is only for its calls of `pack`. Errors are ignored, because one field is no valid assembly, and
                // the cluster reports the real ones when it reads the whole file.
                _ = try? AssemblyFile.read(bytes, file: file, inputs: values, packFiles: pack)
            }
        }
    }

    /// Returns our own form of the file, and the inputs that have no default there.
    ///
    /// A secret from outside the compose file is left out, because the result is meant to be committed.
    public func converted() -> (text: String, required: [String]) {
        let used = body.namedInputs
        var declared = inputs.filter { used.contains($0.key) || $0.value.isGenerated }
        for (name, input) in declared where input.isFromOutside {
            if SecretInputs.holdsSecret(name, value: input.value, declared: input.isSecret) {
                declared[name]?.value = nil
            }
        }
        for name in derivedInputs { declared[name]?.value = nil }
        let text = (head(declaring: declared) + body.lines()).map { $0.text + "\n" }.joined()
        return (text, declared.filter { $0.value.value == nil && !$0.value.isGenerated }.keys.sorted())
    }

    private func head(declaring declared: [String: Variables.Input]) -> [(text: String, origin: Place)] {
        var head = OwnForm()
        if let name { head.set("name", .text(name), from: Place(file: file, path: "name")) }
        for (name, input) in declared.sorted(by: { $0.key < $1.key }) {
            let origin = Place(file: file, path: name)
            var details = OwnForm()
            if input.isGenerated { details.set("generate", .text("true"), from: origin) }
            if let value = input.value, !input.isGenerated { details.set("default", .text(value), from: origin) }
            if let isSecret = input.isSecret { details.set("secret", .text("\(isSecret)"), from: origin) }
            let short = input.isSecret != nil ? nil : input.value.map(OwnForm.Value.text)
            head.set(["inputs", name], short ?? .map(details), from: origin)
        }
        return head.lines()
    }

    private static func ordered(_ remarks: [AssemblyFileError]) -> [AssemblyFileError] {
        let sorted = Set(remarks).sorted {
            ($0.file, $0.line ?? 0, $0.field, $0.text) < ($1.file, $1.line ?? 0, $1.field, $1.text)
        }
        return Array(sorted.prefix(100))
    }
}
