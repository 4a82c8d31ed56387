import AssemblyFile
import Foundation
import LaunchModel
import Operations
import SecretRedaction

/// A file as it comes to the gateway. Reading it touches neither the disk's files nor the network.
public struct Upload: Codable, Sendable {
    /// The largest request that holds an upload.
    public static let maximumBodyBytes = SourceFile.maximumBytes / 3 * 4 + (4 << 20)
    static let usualFileName = "assembly.yaml"

    /// The file, if it is text. Either this or `base64` is given, unless an update reads the kept file.
    public var text: String?
    /// The file in any encoding, or an archive.
    public var base64: String?
    /// The file as `megam` sends it, in place of `text` and `base64`.
    public var excerpt: Excerpt?
    /// Names the file in messages, and a template that has no other name.
    public var fileName: String?
    /// The file to read within an archive.
    public var entry: String?
    /// The ignored paths that the sender has not put into the archive. A folder's ends with a slash.
    ///
    /// A reading that needs one fails with ``SourceError/leftOut``, where it would otherwise miss the files unseen.
    public var leftOut: [String]?
    public var inputs: [String: String]?
    /// The assembly's name, in place of the file's.
    public var name: String?
    /// The caller checks it; this module only carries it.
    public var organisation: String?
    /// Whether a launch gives each component a machine of its own. The caller acts on it.
    public var ownMachines: Bool?

    public init(
        text: String? = nil, base64: String? = nil, fileName: String? = nil, entry: String? = nil,
        inputs: [String: String]? = nil, name: String? = nil, organisation: String? = nil
    ) {
        (self.text, self.base64, self.fileName, self.entry) = (text, base64, fileName, entry)
        (self.inputs, self.name, self.organisation) = (inputs, name, organisation)
    }

    public init(bytes: [UInt8], fileName: String? = nil, entry: String? = nil) {
        self.init(base64: Data(bytes).base64EncodedString(), fileName: fileName, entry: entry)
    }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        func string(_ key: CodingKeys) throws -> String? { try fields.decodeIfPresent(String.self, forKey: key) }
        try self.init(
            text: string(.text), base64: string(.base64), fileName: string(.fileName), entry: string(.entry),
            inputs: fields.decodeIfPresent([String: InputValue].self, forKey: .inputs)?.mapValues(\.text),
            name: string(.name), organisation: string(.organisation))
        excerpt = try fields.decodeIfPresent(Excerpt.self, forKey: .excerpt)
        leftOut = try fields.decodeIfPresent([String].self, forKey: .leftOut)
        ownMachines = try fields.decodeIfPresent(Bool.self, forKey: .ownMachines)
    }

    /// Whether a file is given at all.
    public var hasFile: Bool { fileCount > 0 }

    /// Finds errors, warnings and the declared inputs. A required input without a value is no error.
    ///
    /// - Parameter earlier: the revision whose file the text replaces.
    public func check(among earlier: EarlierRevision? = nil) async -> CheckResult {
        do {
            return try await read(among: earlier) { opened -> CheckResult in
                var source = opened
                // A check knows no cluster, so any digest may be right.
                source.storedBundle = { FileBundle(digest: $0, bytes: 1) }
                var result = source.check(name: name, inputs: inputs ?? [:])
                if !result.valid, result.form == "compose" {
                    let reading = try? source.excerptToDeploy(name: name, inputs: inputs ?? [:])
                    if reading != nil { result.lacksOnlyValues = true }
                }
                let outline = try? source.outline()
                if let outline { result.describe(outline, name: name) }
                return try declaredRedaction(outline).hide(in: result)
            }
        } catch {
            let failure = SourceError(error, file: shownName)
            var result = CheckResult(file: shownName, errors: failure.errors)
            result.leftOut = failure.leftOut
            return result
        }
    }

    /// Translates a compose file into our own form.
    ///
    /// - Throws: ``SourceError``.
    public func convert() async throws -> SourceFile.Conversion {
        try await read { source -> SourceFile.Conversion in
            do { return try source.convert(name: name, inputs: inputs ?? [:]) } catch let error as SourceError {
                throw SourceError(try declaredRedaction(try? source.outline()).hide(in: error.errors))
            }
        }
    }

    /// Reads the file as a new assembly.
    ///
    /// - Throws: ``SourceError``.
    public func load(waiting: SettingOrder = SettingOrder()) async throws -> LoadedAssembly {
        try await read { source -> LoadedAssembly in
            try load(source, isDeployment: false) { try $0.load(name: name, inputs: inputs ?? [:], waiting: waiting) }
        }
    }

    /// Returns the name of the assembly that the upload is meant for; nil if it names none.
    public func assemblyName() async throws -> String? {
        if let name { return name }
        // The upload is opened again later, so that no unpacked archive stays in memory while the store is slow.
        return try await read { source -> String? in try source.outline().name }
    }

    /// Reads the file as the next revision of its assembly. Without a file, it reads the kept one.
    ///
    /// The parameters are those of ``SourceFile/load(name:inputs:resetting:after:isEdit:)``.
    ///
    /// - Parameter isDeployment: a git URL as a build context may be unfetched, as it is in a deployment's plan.
    public func load(
        resetting reset: [String], after earlier: EarlierRevision?, isEdit: Bool,
        settings: SettingOrder = SettingOrder(), isDeployment: Bool = false
    ) async throws -> LoadedAssembly {
        let stored = earlier.map { Array($0.specification.referencedBundles.values) } ?? []
        let name = name ?? earlier?.specification.name
        return try await read(among: earlier) { opened -> LoadedAssembly in
            var source = opened
            source.settingOrder = settings
            source.storedBundle = { digest in stored.first { $0.digest == digest } }
            return try load(source, isDeployment: isDeployment) {
                try $0.load(name: name, inputs: inputs ?? [:], resetting: reset, after: earlier, isEdit: isEdit)
            }
        }
    }

    /// Reads the file for a deployment. See ``SourceFile/excerptToDeploy(name:inputs:)``.
    ///
    /// - Parameter earlier: the running revision, whose kept files surround a text.
    public func excerptToDeploy(among earlier: EarlierRevision?) async throws -> Excerpt.Reading {
        try await read(among: earlier) { source -> Excerpt.Reading in
            do {
                return try source.excerptToDeploy(name: name, inputs: inputs ?? [:], after: earlier)
            } catch let error as SourceError {
                throw SourceError(try declaredRedaction(try? source.outline()).hide(in: error.errors))
            }
        }
    }

    /// Decodes base64 that may be wrapped into lines or lack its padding.
    package static func bytes(ofBase64 text: String) -> [UInt8]? {
        if let data = Data(base64Encoded: text) { return Array(data) }
        var digits = Array(text.utf8).filter { $0 > UInt8(ascii: " ") }
        while !digits.count.isMultiple(of: 4) { digits.append(UInt8(ascii: "=")) }
        return Data(base64Encoded: Data(digits)).map { Array($0) }
    }

    /// The secrets that the inputs' names reveal. Inputs beyond the limits are refused unread, so nothing can quote them.
    package var secrets: Set<String> { excessOfInputs == nil ? SecretInputs.values(among: inputs ?? [:]) : [] }

    package var redaction: Redaction { Redaction(secrets: secrets) { _ in true } }

    private var fileCount: Int { [text != nil, base64 != nil, excerpt != nil].count(where: \.self) }

    /// Runs a reading, and takes the inputs that the file declares secret out of its errors.
    private func load(_ source: SourceFile, isDeployment: Bool, _ read: (SourceFile) throws -> LoadedAssembly) throws
        -> LoadedAssembly
    {
        let loaded: LoadedAssembly
        do { loaded = try read(source) } catch let error as SourceError {
            throw SourceError(try declaredRedaction(try? source.outline()).hide(in: error.errors))
        }
        if let excess = Self.excess(ofSecrets: SecretInputs.values(of: [loaded.specification])) {
            throw SourceError(file: shownName, field: "inputs", excess)
        }
        if !isDeployment, loaded.sentAhead.contains(GitContext.placeholder) {
            throw SourceError.unfetchedContext(in: source.shownName)
        }
        return loaded
    }

    private func declaredRedaction(_ outline: AssemblyOutline?) throws -> Redaction {
        let secrets = SecretInputs.values(among: inputs ?? [:], declared: outline?.declaredSecrets)
        if let excess = Self.excess(ofSecrets: secrets) { throw SourceError(file: shownName, field: "inputs", excess) }
        return Redaction(secrets: secrets) { _ in true }
    }

    private var excessOfInputs: String? {
        let bytes = (inputs ?? [:]).reduce(0) { $0 + 64 + $1.key.utf8.count + $1.value.utf8.count }
        guard bytes <= AssemblyFile.maximumBytes else { return "the inputs pass 1 MiB; put large data into files" }
        return Self.excess(ofSecrets: SecretInputs.values(among: inputs ?? [:]))
    }

    static func excess(ofSecrets secrets: Set<String>) -> String? {
        // Every text of every answer is searched for each line of a secret.
        let lines = secrets.reduce(0) { $0 + 1 + $1.count(where: \.isNewline) }
        return lines > 2_000 ? "the secret inputs pass 2,000 lines; put large data into files" : nil
    }

    private var shownName: String { fileName.flatMap { Self.isPath($0) ? $0 : nil } ?? Self.usualFileName }

    private static func isPath(_ text: String) -> Bool {
        (1...1_024).contains(text.utf8.count) && !text.utf8.contains(0)
    }

    /// Opens the file and runs a reading on one of the ``ReadingThreads``. For an archive it may run several times.
    ///
    /// - Parameter earlier: its kept files surround a text.
    private func read<Value: Sendable>(
        among earlier: EarlierRevision? = nil, _ reading: @escaping @Sendable (SourceFile) throws -> Value
    ) async throws -> Value {
        try await ReadingThreads.run { try open(among: earlier, for: reading) }
    }

    private func open<Value>(among earlier: EarlierRevision?, for reading: (SourceFile) throws -> Value) throws -> Value
    {
        func require(_ holds: Bool, _ field: String, _ text: String) throws {
            guard holds else { throw SourceError(file: shownName, field: field, text) }
        }
        try require(
            fileCount == 1 || (fileCount == 0 && earlier != nil), "text",
            "give the file either as `text` or as `base64`")
        for (field, path) in [("fileName", fileName), ("entry", entry), ("name", name)] {
            try require(path.map(Self.isPath) ?? true, field, "`\(field)` has 1 to 1,024 bytes and no NUL; correct it")
        }
        if let excess = excessOfInputs { throw SourceError(file: shownName, field: "inputs", excess) }
        if var sent = excerpt {
            // Only the cluster's own revisions supply kept values. A sender's would pass none of the limits.
            sent.compose?.kept = nil
            sent.newer?.compose?.kept = nil
            return try reading(SourceFile(sent))
        }
        if let earlier, fileCount == 0 { return try reading(earlier.open(text: earlier.requireFile().text)) }
        if let earlier, let text, earlier.accepts(text) { return try reading(earlier.open(text: text)) }
        guard let bytes = text.map({ Array($0.utf8) }) ?? base64.flatMap(Self.bytes(ofBase64:)) else {
            throw SourceError(file: shownName, field: "base64", "`base64` is not valid base64; encode the file again")
        }
        try require(bytes.count <= SourceFile.maximumBytes, "", "\(shownName) is larger than 64 MiB; send fewer files")
        guard SourceFile.isArchive(bytes, named: fileName ?? "") else {
            return try reading(SourceFile(upload: bytes, fileName: fileName, entry: entry))
        }
        let archive = ProjectArchive(bytes: bytes, shownName: fileName ?? "archive", leftOut: leftOut ?? [])
        return try archive.read { tree -> Value in
            let source = try SourceFile(archive: bytes, unpacked: tree, shown: archive.shownName, entry: entry)
            // Unpack the whole archive for a template. Ignore files do not apply to it, and its reader lists folders, so it
            // would overlook the files that were left out.
            if case .template = source.form, let omissions = tree.omissions {
                omissions.want(Array(omissions.paths.keys))
            }
            return try reading(source)
        }
    }
}

/// The value of an input. Programs write `3` and `true` without quotes.
package struct InputValue: Decodable {
    var text = ""

    package init() {}

    package init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if let number = try? value.decode(Int64.self) {
            text = String(number)
        } else if let number = try? value.decode(Double.self) {
            text = String(number)
        } else if let truth = try? value.decode(Bool.self) {
            text = String(truth)
        } else {
            text = try value.decode(String.self)
        }
    }
}
