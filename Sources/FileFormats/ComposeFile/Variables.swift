import AssemblyFile
import LaunchModel

/// Puts variables into texts, and turns each into an input.
///
/// A given input or a setting wins over the shell's variable, that over `.env`, and that over a kept value.
final class Variables {
    struct Input {
        /// nil for a required variable that is not set.
        var value: String?
        /// The value is not written in the compose file, so a converted file must not reveal it if it is a secret.
        var isFromOutside = false
        /// nil if the name decides.
        var isSecret: Bool?
        var isGenerated = false
    }

    private let given: [String: String]
    private let settings: [String: String]
    private let shell: (String) -> String?
    private let advice: ValueAdvice
    private let passesProjectName: Bool
    /// The kept values of the names that `.env` lacks.
    private var kept: [String: String]
    /// The kept values that were read.
    private(set) var keptInUse: [String: String] = [:]
    /// The values of `.env`, each with the variables that it names.
    private var dotenv: [String: (value: String, names: [String])] = [:]
    /// The lines of `.env` as they are written.
    private var dotenvTemplates: [String: Template] = [:]
    /// The names in `dotenv` that come from included projects.
    private var defaults: Set<String> = []
    private var bytesLeft = 4 * AssemblyFile.maximumBytes
    /// The value of `COMPOSE_PROJECT_NAME`, which is no input.
    var projectName: String?
    var inputs: [String: Input] = [:]
    /// The variables that get a generated value if they are unset or empty.
    var generated: Set<String> = []
    /// An error for each required variable that is not set.
    private(set) var missing: [String: AssemblyFileError] = [:]
    /// A warning for each other variable that is not set and has no default.
    private(set) var unset: [String: AssemblyFileError] = [:]

    init(given: [String: String], around: ComposeFile.Surroundings) {
        self.given = given
        settings = around.settings
        shell = around.variable
        advice = around.advice
        passesProjectName = around.isFourthReading
        kept = around.kept.variables
    }

    func value(of name: String) -> String? {
        var value: String? = chosen(name) ?? shell(name)
        if value == nil { value = dotenv[name]?.value }
        if value == nil, let earlier = kept[name] {
            value = earlier
            keptInUse[name] = earlier
        }
        return generated.contains(name) && value ?? "" == "" ? GeneratedInputs.placeholder(for: name) : value
    }

    /// Returns a variable of the shell or of `.env`, which is all that Compose knows before it has chosen its files.
    func projectValue(of name: String) -> String? { shell(name) ?? dotenv[name]?.value }

    /// Whether `PWD` is the shell's folder, and no value of the project.
    var isPWDOfShell: Bool { chosen("PWD") == nil && dotenv["PWD"] == nil }

    /// Whether the project uses the shell's `PWD`, also in a service that is not active.
    var usesPWDOfShell: Bool {
        isPWDOfShell
            && (inputs["PWD"] != nil || dotenvTemplates.values.contains { $0.references.contains { $0.name == "PWD" } })
    }

    /// Returns the rest of a text that begins with the shell's `PWD`, also through defaults and lines of `.env`; nil for any other.
    func afterWorkingFolder(in template: Template, at place: Place) throws -> Template? {
        var parts: [Template.Part] = template.parts
        var followed: Set<String> = []
        while let part = parts.first {
            parts.removeFirst()
            if case .literal("") = part { continue }
            guard case .reference(let first) = part, first.action != .ifSet, chosen(first.name) == nil else {
                return nil
            }
            if first.name == "PWD" { return isPWDOfShell ? Template(parts: parts) : nil }
            guard followed.insert(first.name).inserted, followed.count <= 16 else { return nil }
            if shell(first.name) == nil, let line = dotenvTemplates[first.name], line.parts.count > 1 {
                try spend(line.parts.count, at: place)
                parts = line.parts + parts
            } else if first.action == .orElse, value(of: first.name).map({ $0.isEmpty && first.skipsEmpty }) ?? true {
                parts = first.argument.parts + parts
            } else {
                return nil
            }
        }
        return nil
    }

    /// Takes back the warning that a variable is not set.
    func withdrawWarning(about name: String) { unset[name] = nil }

    /// Returns the value that a person has chosen, as an input or as a setting.
    func chosen(_ name: String) -> String? { given[name] ?? settings[name] }

    /// Returns the value that a variable has without inputs and settings.
    func outsideValue(of name: String) -> OutsideValue? {
        // Do not read the shell's variable if a given input overrides it. Every such read is recorded in the kept file,
        // which must not hold the overridden value.
        if given[name] == nil, let value = shell(name) { return OutsideValue(value: value, source: .shell) }
        if let line = dotenv[name] {
            return OutsideValue(value: line.value, source: .file, path: defaults.contains(name) ? nil : ".env")
        }
        return kept[name].map { OutsideValue(value: $0, source: .kept) }
    }

    /// Whether a variable's line in `.env` uses another variable.
    func usesOthers(_ name: String) -> Bool { dotenv[name]?.names.isEmpty == false }

    /// Returns the variables that a variable's line in `.env` names.
    func namesUsed(by name: String) -> [String] { dotenv[name]?.names ?? [] }

    /// Returns these variables, and those that their lines in `.env` use.
    func including(namedBy names: [String]) -> Set<String> {
        var waiting = names
        var seen: Set<String> = []
        while let name = waiting.popLast() {
            guard seen.insert(name).inserted, chosen(name) == nil else { continue }
            waiting += dotenv[name]?.names ?? []
        }
        return seen
    }

    /// A line such as `FLAGS=${FLAGS} -v` must not see its own kept value, or it would grow with each deployment.
    private func dropKeptValues(of entries: [EnvFile.Entry]) {
        for entry in entries where entry.value != nil {
            kept[entry.name] = nil
            keptInUse[entry.name] = nil
        }
    }

    func readDotenv(_ entries: [EnvFile.Entry]) throws {
        dropKeptValues(of: entries)
        for entry in entries {
            guard let template = entry.value else { continue }
            let text = try expand(template, at: entry.place, isInEnvFile: true)
            dotenv[entry.name, default: ("", [])].names += names(inEnvFile: template)
            dotenv[entry.name]?.value = text.string
            dotenvTemplates[entry.name] = template
            // `expand` has recorded inputs, so clear them: only uses in the compose file make inputs, and a later line may
            // still change the value.
            inputs = [:]
        }
    }

    /// Takes the `.env` of an included file. The project's own variables win.
    func readDefaults(_ entries: [EnvFile.Entry]) throws {
        let known = inputs
        defer { inputs = known }
        dropKeptValues(of: entries)
        var own: Set<String> = []
        for entry in entries where defaults.contains(entry.name) || value(of: entry.name) == nil {
            let earlier = own.insert(entry.name).inserted ? value(of: entry.name) : nil
            try readDotenv([entry])
            defaults.insert(entry.name)
            guard let earlier, earlier != value(of: entry.name) else { continue }
            throw entry.place.error(
                "another included project gives \(entry.name) another value; set it in the main .env")
        }
    }

    /// A bare name that is not set may be the rest of a password with a dollar sign, so it must not name an input.
    func names(inEnvFile template: Template) -> [String] {
        template.references.filter { $0.hasBraces || value(of: $0.name) != nil }.map(\.name)
    }

    /// Makes inputs of these variables, and of those that their lines in `.env` name, because other values depend on them.
    func declare(_ names: [String]) {
        var waiting = names + Array(inputs.keys) + Array(missing.keys)
        var seen: Set<String> = ["COMPOSE_PROJECT_NAME"]
        while let name = waiting.popLast() {
            guard seen.insert(name).inserted, !isOfPlatform(name) else { continue }
            if inputs[name] == nil { inputs[name] = Input(value: value(of: name) ?? "", isFromOutside: true) }
            if missing[name] != nil { inputs[name]?.value = nil }
            waiting += dotenv[name]?.names ?? []
        }
    }

    /// Whether a variable's line in `.env` uses a generated input, perhaps through other lines.
    func isMadeFromGenerated(_ name: String) -> Bool {
        guard chosen(name) == nil, shell(name) == nil else { return false }
        var waiting = dotenv[name]?.names ?? []
        var seen: Set<String> = []
        while let next = waiting.popLast() {
            if generated.contains(next) { return true }
            if seen.insert(next).inserted { waiting += dotenv[next]?.names ?? [] }
        }
        return false
    }

    /// Returns a variable that is passed on under its own name; nil if it is not set.
    func passing(_ name: String) -> Text? {
        guard !name.isEmpty, name.unicodeScalars.allSatisfy(Template.isInName), !isOfPlatform(name) else {
            return value(of: name).map { Text($0) }
        }
        if name == "COMPOSE_PROJECT_NAME", passesProjectName, let projectName { return Text(projectName) }
        let found = value(of: name)
        let text = use(name, value: found ?? "", isFromOutside: true)
        return found == nil ? nil : text
    }

    /// Returns a variable that must be set.
    func require(_ name: String, at place: Place) throws -> Text {
        guard !name.isEmpty, name.unicodeScalars.allSatisfy(Template.isInName) else {
            throw place.error("must be the name of a variable, without a dollar sign")
        }
        let reference = Template.Reference(name: name, action: .require)
        let text = try resolve(reference, at: place, isInEnvFile: false) { _ in nil }
        try spend(text.string.utf8.count, at: place)
        return text
    }

    /// Makes an input for a value from a file beside the compose file.
    func secret(_ name: String, value: String) -> Text {
        let name = Self.inputName(name)
        return use(name, value: chosen(name) ?? value, isFromOutside: true)
    }

    static func inputName(_ name: String) -> String {
        String(name.unicodeScalars.map { Template.isInName($0) ? Character($0) : "-" })
    }

    /// Bounds the text that variables, aliases and files make of a small compose file.
    func spend(_ bytes: Int, at place: Place) throws {
        bytesLeft -= bytes
        guard bytesLeft >= 0 else { throw place.error("the file grows beyond 4 MiB with its variables; use fewer") }
    }

    /// - Parameter local: the service's own variables, which a line of an `env_file` may use.
    func expand(
        _ template: Template, at place: Place, isInEnvFile: Bool = false, local: (String) -> Text? = { _ in nil }
    ) throws -> Text {
        var text = Text()
        for part in template.parts {
            switch part {
            case .literal(let literal):
                try spend(literal.utf8.count + 1, at: place)
                text.append(.literal(literal))
            case .reference(let reference):
                let value = try resolve(reference, at: place, isInEnvFile: isInEnvFile, local: local)
                try spend(value.string.utf8.count + 8 * value.pieces.count, at: place)
                text.append(value)
            }
        }
        return text
    }

    private func resolve(_ reference: Template.Reference, at place: Place, isInEnvFile: Bool, local: (String) -> Text?)
        throws -> Text
    {
        func argument() throws -> Text {
            try expand(reference.argument, at: place, isInEnvFile: isInEnvFile, local: local)
        }
        let name = reference.name
        if isOfPlatform(name) { return try mark(for: reference, argument: argument(), at: place) }
        let own = name == "COMPOSE_PROJECT_NAME" ? projectName.map { Text($0) } : nil
        let found = own ?? value(of: name).map { use(name, value: $0, isFromOutside: true) } ?? local(name)
        if let found, !(reference.skipsEmpty && found.isKnown && found.string.isEmpty) {
            return reference.action == .ifSet ? try argument() : found
        }
        switch reference.action {
        case .ifSet: return Text()
        case .orElse:
            let usual = try argument()
            return usual.inputs.isEmpty ? use(name, value: usual.string, isFromOutside: false) : usual
        case .require:
            let reason = try argument().pieces.compactMap { if case .literal(let text) = $0 { text } else { nil } }
            let note = reason.isEmpty ? "" : " (\(reason.joined().prefix(200)))"
            missing[name] =
                missing[name]
                ?? place.error("\(name) needs a value\(note); \(advice.toSet(name))").lacking(MissingValue(name: name))
            if inputs[name] == nil { inputs[name] = Input(isFromOutside: true) }
            return Text(input: name, value: nil)
        case nil:
            // In a file of variables, the warning leaves out the name, which may be the rest of a password that has a dollar
            // sign.
            let text =
                isInEnvFile
                ? "uses a variable that is not set; put the value in single quotes if its $ is meant as it is"
                : "\(name) is not set, so it is empty; \(advice.toSet(name))"
            unset[name] = unset[name] ?? place.error(text)
            return isInEnvFile ? Text() : use(name, value: "", isFromOutside: false)
        }
    }

    /// An input has one value. A use of the variable with another default gets that default as plain text.
    private func use(_ name: String, value: String, isFromOutside: Bool) -> Text {
        if name == "COMPOSE_PROJECT_NAME" { return Text(value) }
        if inputs[name] == nil { inputs[name] = Input(value: value, isFromOutside: isFromOutside) }
        return inputs[name]?.value == value ? Text(input: name, value: value) : Text(value)
    }

    /// Whether the platform gives a variable its value, when the release is made.
    private func isOfPlatform(_ name: String) -> Bool { PlatformValues.names.contains(name) && value(of: name) == nil }

    private func mark(for reference: Template.Reference, argument: Text, at place: Place) throws -> Text {
        let sign: String? = reference.action == .orElse ? ":-" : reference.action == .ifSet ? ":+" : nil
        guard let sign else { return Text(PlatformValues.mark(reference.name)) }
        guard !argument.string.contains("}") else {
            throw place.error("the text after \(reference.name)\(sign) cannot have a } or another value of megam")
        }
        var text = Text("%{\(reference.name)\(sign)")
        text.append(argument)
        text.append(.literal("}"))
        return text
    }
}
