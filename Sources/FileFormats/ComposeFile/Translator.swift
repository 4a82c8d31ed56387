import AssemblyFile
import LaunchModel
import SecretRedaction

/// Translates one compose file, and collects its refusals and warnings. The folder `Services` has the keys of a service.
final class Translator {
    /// The keys of a mapping that have a value.
    typealias Keys = [String: Element]

    /// A service whose profile is active.
    struct Service {
        var name: String
        /// The name of its component.
        var component: String
        var place: Place
        var keys: Keys
    }

    /// A value needs a variable that is not set. ``Variables/missing`` has the error.
    struct UnknownValue: Error {}

    let around: ComposeFile.Surroundings
    let variables: Variables
    /// ``KeptValues/secretNames``, for look-ups.
    let keptSecretNames: Set<String>
    private let file: String
    private let given: [String: String]
    private(set) var errors: [AssemblyFileError] = []
    private(set) var warnings: [AssemblyFileError] = []
    /// Whether a step has met an ``UnknownValue``.
    private(set) var skippedValues = false
    /// The active services by their names in the file.
    private(set) var services: [String: Service] = [:]
    /// The top-level `volumes`, `networks`, `secrets` and `configs`, each by name.
    private(set) var declarations: [String: Keys] = [:]
    /// The files of variables and of secrets that were read.
    private(set) var privateFiles: Set<String> = []
    /// Names need root on the nodes, so a single service gets them only if `x-megam` asks.
    private(set) var needsNames = false
    private var components = OwnForm()
    /// The further files of the project, and the folders from which their paths start, by their names in errors.
    var documents: [String: Element] = [:]
    var folders: [String: String] = [:]
    /// The variables that files of `env_file` name.
    var namedVariables: [String] = []
    /// The cleaned paths of the active services' `env_file`.
    private(set) var envFilePaths: Set<String> = []
    /// The further host names of each service.
    var aliases: [String: [(name: String, origin: Place)]] = [:]
    /// The ports of each service on a bridge that only other services call.
    var exposed: [String: Set<NetworkPort>] = [:]
    /// The addresses that occur in the services' variables and commands.
    var calledAddresses: [(host: String, port: Int)] = []
    /// The services whose variables say where PostgreSQL keeps its data.
    var placesOwnData: Set<String> = []
    /// The services from which another one takes `volumes_from`.
    var lenders: Set<String> = []
    /// The services that have a volume without a name.
    var ownersOfUnnamed: Set<String> = []
    /// The first service that mounts each named volume of the type tmpfs.
    var usersOfMemory: [String: String] = [:]
    var networks: [String: Set<String>] = [:]
    /// The `build` of each image that a service builds.
    var builds: [String: Element] = [:]
    /// The folders that images are built from.
    var contexts: Set<String> = []
    var outside = OutsideValues()
    var use = VariableUse()

    init(file: String, given: [String: String], around: ComposeFile.Surroundings) {
        self.file = file
        self.given = given
        self.around = around
        keptSecretNames = Set(around.kept.secretNames)
        variables = Variables(given: given, around: around)
    }

    /// Returns the fields of our own form after `name` and `inputs`.
    func translate(_ first: Element, name: String?) throws -> OwnForm {
        let dotenv: [EnvFile.Entry] = try readDotenv(at: first.place)
        let root: Element
        do { root = try project(of: first, overlays: around.overlays) } catch is UnknownValue {
            throw variables.missing.min { $0.key < $1.key }?.value ?? first.error("a variable is missing")
        }
        let sections = Self.sections
        let top = try keys(of: root, .file)
        attempt { try chooseName(name, written: top["name"]) }
        for section in sections {
            attempt { declarations[section] = Keys(try top[section]?.entries() ?? []) { first, _ in first } }
        }
        let list = top["services"] ?? Element(content: .null, place: Place(file: file, path: "services"))
        let active: [Service] = try list.entries().compactMap { entry in attempt { try service(entry) } ?? nil }
        guard active.count <= AssemblySpecification.maximumInstances else {
            throw list.error(
                "an assembly has at most \(AssemblySpecification.maximumInstances) services; divide the file")
        }
        if active.isEmpty, errors.isEmpty, variables.missing.isEmpty {
            errors.append(
                list.error("no service is active; add one, or name a profile by --input COMPOSE_PROFILES=NAME"))
        }
        let own = entries(of: top["x-megam"])
        for entry in entries(of: own.first { $0.key == "inputs" }?.value) { attempt { try declareGenerated(entry) } }
        // With names, a binding to another assembly keeps its address through a failover.
        let binds = active.contains { (try? $0.keys["x-megam"]?.entries())?.contains { $0.key == "binds" } == true }
        needsNames =
            attempt { try truth(own.first { $0.key == "names" }?.value) ?? (active.count > 1 || binds) } ?? false
        translate(active, all: Set(try list.entries().map(\.key)))
        var body = OwnForm()
        if needsNames { body.set("names", .text("true"), from: list.place) }
        body.set("components", .map(components), from: list.place)
        for (key, value) in own where key != "inputs" {
            attempt {
                guard !["name", "components"].contains(key) else {
                    throw value.error(
                        "follows from the compose file; a component's fields go into its service's x-megam")
                }
                body.set(key, try ownValue(value), from: value.place)
            }
        }
        declareInputs(of: root)
        warnOfComposeVariables(in: dotenv, of: file)
        finishOutsideValues(forms: components)
        return body
    }

    private func translate(_ active: [Service], all: Set<String>) {
        for service in active {
            if components[service.component] != nil {
                errors.append(
                    service.place.error("another service becomes the component \(service.component) too; rename one"))
            }
            services[service.name] = service
            components.set(service.component, .map(OwnForm()), from: service.place)
            lenders.formUnion(lenderNames(of: service))
            if hasUnnamedVolume(service) { ownersOfUnnamed.insert(service.name) }
            if let build = service.keys["build"], let image = try? service.keys["image"].map(string) {
                builds[image] = build
            }
        }
        envFilePaths = pathsOfEnvFiles(in: active)
        for service in active {
            attempt { try readImage(of: service) }
            attempt { try readCommand(of: service) }
            readProcess(of: service)
            readEnvironment(of: service)
            readNetwork(of: service)
            readOptions(of: service)
            attempt { try readHealth(of: service) }
            readDeployment(of: service)
            readDependencies(of: service, among: all)
        }
        readStorage(of: active)
        checkNetworks()
        addContainerNames(of: active)
        writeNames(of: active)
        for service in active {
            for (key, value) in entries(of: service.keys["x-megam"]) {
                attempt { set(key, to: try ownValue(value, isCommand: key == "command"), of: service, from: value) }
            }
        }
    }

    private func chooseName(_ name: String?, written: Element?) throws {
        variables.projectName = name
        // Read the file's `name` even if --name overrides it, so that the variables in it become inputs in both cases.
        let own = try written.map(text)
        guard name == nil else { return }
        // An update must know its assembly before it knows the inputs.
        if let written, let own, !own.isKnown || own.inputs.contains(where: { given[$0] != nil }) {
            throw written.error("an input cannot choose the name; give --name NAME, or set the variable in .env")
        }
        // Compose drops other characters from the name of a folder.
        let folder = around.folderName?.lowercased().filter {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0))
        }
        let candidates: [String?] = [variables.value(of: "COMPOSE_PROJECT_NAME"), own?.string, folder]
        let chosen: String? = candidates.compactMap(\.self).first { !$0.isEmpty }
        variables.projectName = chosen.map(Self.ownName).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns nil if none of the service's profiles is active.
    private func service(_ entry: Element.Entry) throws -> Service? {
        let profiles = try entry.value.entries().first { $0.key == "profiles" }?.value.items().map(string) ?? []
        if !profiles.isEmpty {
            let active = (variables.passing("COMPOSE_PROFILES")?.string ?? "").split { $0 == "," || $0 == " " }
            guard active.contains(where: { $0 == "*" || profiles.contains(String($0)) }) else { return nil }
        }
        let component = Self.ownName(entry.key)
        if let complaint = Names.complaint(about: component) { throw entry.value.error(complaint) }
        let keys = try keys(of: entry.value, .service)
        return Service(name: entry.key, component: component, place: entry.value.place, keys: keys)
    }

    private func declareGenerated(_ input: Element.Entry) throws {
        guard input.value.isMap, try truth(keys(of: input.value, .generatedInput)["generate"]) == true else {
            throw input.value.error("follows from the compose file; only `{generate: true}` can be written here")
        }
        guard SecretID(assembly: "any", name: input.key) != nil, input.key.unicodeScalars.allSatisfy(Template.isInName)
        else { throw input.value.error("must be a variable's name of at most 63 characters that begins with a letter") }
        variables.generated.insert(input.key)
    }

    /// Every variable in the file is an input, also in an inactive service, so that an update keeps a value for it.
    private func declareInputs(of root: Element) {
        root.forEachScalar { text in
            guard text.utf8.contains(UInt8(ascii: "$")), let template = try? Template(text, at: root.place) else {
                return
            }
            namedVariables += template.references.map(\.name)
        }
        variables.declare(namedVariables + variables.generated)
        // Its name looks like a password's, but the shell sets it to a folder.
        if variables.isPWDOfShell { variables.inputs["PWD"]?.isSecret = false }
        // This call makes the kept file record the working folder. A later setting may activate a service with a path below
        // `${PWD}`.
        if variables.usesPWDOfShell { _ = around.workingFolder() }
        for name in variables.generated {
            variables.inputs[name]?.isSecret = true
            variables.inputs[name]?.isGenerated = true
        }
        for name in given.keys.filter({ variables.inputs[$0] == nil }).sorted().prefix(10) {
            let hint = Spelling.nearest(to: name, among: variables.inputs.keys.sorted()).map { "did you mean \($0)?" }
            errors.append(
                Place(file: file, path: "inputs").error(
                    "the file uses no variable \"\(name)\", which --input gives; \(hint ?? "leave it out")"))
        }
    }

    /// Makes a name of our own form from one of Compose, which also allows capitals, dots and underscores.
    static func ownName(_ name: String) -> String {
        var own = name.lowercased().map { "._/ ".contains($0) ? "-" : $0 }.drop { $0 == "-" }
        while own.last == "-" { own.removeLast() }
        return String(own)
    }

    // MARK: Results

    /// Notes the error of a step, so that the next step can report its own.
    @discardableResult
    func attempt<Value>(_ step: () throws -> Value) -> Value? {
        guard errors.count < 1_000 else { return nil }
        do { return try step() } catch let error as AssemblyFileError { errors.append(error) } catch {
            skippedValues = true
        }
        return nil
    }

    func note(_ error: AssemblyFileError) { errors.append(error) }

    func warn(_ element: Element, _ text: String) { warnings.append(element.error(text)) }

    func warn(at place: Place, _ text: String) { warnings.append(place.error(text)) }

    /// Sets a field of a service's component.
    func set(_ path: String..., to value: OwnForm.Value, of service: Service, from origin: Element) {
        components.set([service.component] + path, value, from: origin.place)
    }

    /// Takes a value of `x-megam`, which is our own form already.
    private func ownValue(_ element: Element, isCommand: Bool = false) throws -> OwnForm.Value {
        if element.isList { return .list(try element.items().map { try ownValue($0, isCommand: isCommand) }) }
        if element.isNull { return .null }
        guard element.isMap else {
            if isCommand, !around.isFirstReading { try refuseUnsetVariables(in: element) }
            return .text(try text(element).ownForm(isOwnForm: true))
        }
        var map = OwnForm()
        for (key, value) in try element.entries() {
            map.set(
                key, try ownValue(value, isCommand: ["before", "command", "hand-over"].contains(key)), from: value.place
            )
        }
        return .map(map)
    }

    /// Refuses an unset variable without a default in a command. It is probably meant for the container's shell, and as an
    /// empty text it would turn `$FOLDER/*` into `/*`.
    private func refuseUnsetVariables(in word: Element) throws {
        for reference in try Template(word.written(), at: word.place).references
        where reference.action == nil && variables.value(of: reference.name) == nil
            && reference.name != "COMPOSE_PROJECT_NAME"
        {
            throw word.error(
                "\(reference.name) is not set here; write $$\(reference.name) for the container's variable")
        }
    }

    // MARK: Structure

    /// Returns the taken keys that have a value, and notes a warning or an error for each other one. Extensions, `x-…`, are skipped.
    func keys(of element: Element, _ verdicts: ComposeKeys) throws -> Keys {
        var keys: Keys = [:]
        for (key, value) in try element.entries() {
            try variables.spend(8, at: element.place)
            if let reason = verdicts.idle[key] {
                let asks: Bool = ComposeKeys.usuallyOn.contains(key) ? (try? truth(value)) == false : !value.isIdle
                if asks { warn(value, "has no effect; \(reason)") }
            } else if verdicts.taken.contains(key) {
                if !value.isNull { keys[key] = value }
            } else if let fix = verdicts.refused[key] {
                if !value.isIdle { errors.append(value.error("cannot be kept; \(fix)")) }
            } else if !key.hasPrefix("x-") || key.lowercased().contains("megam"), errors.count < 1_000 {
                let hint = Spelling.nearest(to: key, among: verdicts.taken).map { "did you mean \($0)?" }
                errors.append(value.error("megam does not know this key; \(hint ?? "remove it")"))
            }
        }
        return keys
    }

    /// Returns no items for a key that is missing, or after noting that it is no list.
    func items(of element: Element?) -> [Element] { element.flatMap { attempt($0.items) } ?? [] }

    private func entries(of element: Element?) -> [Element.Entry] { element.flatMap { attempt($0.entries) } ?? [] }

    /// Returns the entry of a top-level section that a service refers to.
    func declaration(of name: String, in section: String, usedAt use: Element) throws -> Element {
        if let found = declarations[section]?[name] { return found }
        throw use.error("\"\(name)\" is not declared; add it under the top-level `\(section)`")
    }

    /// Returns nil if there is no such file.
    func read(_ path: String, at place: Place, isPrivate: Bool = true) throws -> [UInt8]? {
        let bytes: [UInt8]?
        do { bytes = try around.read(path) } catch { throw place.error("\(path) cannot be read: \(error)") }
        try variables.spend(64 + (bytes?.count ?? 0), at: place)
        if isPrivate, bytes != nil, let cleaned = FileRequest.cleaned(path) { privateFiles.insert(cleaned) }
        return bytes
    }

    func envFile(_ path: String, at place: Place) throws -> [EnvFile.Entry]? {
        try read(path, at: place).map { try EnvFile.entries(of: $0, file: shownName(of: path)) }
    }

    /// Returns the name in errors of a file of the project.
    func shownName(of path: String) -> String {
        (path.hasPrefix("/") ? "" : file.lastIndex(of: "/").map { String(file[...$0]) } ?? "")
            + path.trimmingPrefix("./")
    }
}
