import AssemblyFile
import ComposeFile
import Foundation
import LaunchModel
import Operations
import SecretRedaction

extension SettingChanges {
    private static let nameRule =
        "a variable's name has 1 to 128 letters, digits, underscores, dots and hyphens, and begins with a letter or _"

    static let nameOfRehearsals = "rehearsals"
    static let nameOfDrills = "drills"

    static var excess: OperationError {
        OperationError(
            .tooLarge,
            "an assembly has at most \(AssemblySettings.maximumVariables) settings, with "
                + "\(AssemblySettings.maximumBytes >> 10) KiB together; put large data into files",
            cause: .init(.tooLarge, .setting))
    }

    /// Returns the changes with the lines of ``envFile`` among ``set``, and checks all names. Callers do this first.
    ///
    /// - Parameter file: names ``envFile`` in errors.
    /// - Throws: ``SourceError`` or `OperationError`. Neither quotes a value.
    public func resolved(file: String = ".env") throws -> SettingChanges {
        var changes = self
        changes.envFile = nil
        var all = try importedValues(file: file) + (self.set ?? [])
        for index in all.indices {
            let value = all[index]
            all[index].file = try Self.scope(value.file, beside: value.component, in: "set")
            let isOpen: Bool = value.file == nil && value.component == nil
            all[index].importedFrom = isOpen ? try? Self.scope(value.importedFrom, beside: nil, in: "set") : nil
        }
        changes.unset = try unset?.map { name in
            var checked = name
            checked.file = try Self.scope(name.file, beside: name.component, in: "unset")
            return checked
        }
        changes.set = all.isEmpty ? nil : all
        let counts: [Int?] = [all.count, unset?.count, backups?.count, unsetBackups?.count]
        let bytes = all.reduce(0) { $0 + ($1.value?.utf8.count ?? 0) }
        guard counts.allSatisfy({ ($0 ?? 0) <= AssemblySettings.maximumVariables }),
            bytes <= AssemblySettings.maximumBytes
        else { throw Self.excess }
        for value in all { try Self.check(value) }
        for name in unset ?? [] {
            // A kept line of an `env_file` may begin with a dot.
            guard Self.isName(name.name.replacing(".", with: "_")) else { throw Self.refusal("unset", Self.nameRule) }
            try Self.check(component: name.component, in: "unset")
        }
        for component in (backups ?? []).map(\.component) + (unsetBackups ?? []) {
            try Self.check(component: component, in: "backups")
        }
        if let command = drill?.command { try Self.check(command: command) }
        return changes
    }

    /// The names of the variables and of the other settings that change; sorted. Call it on ``resolved()`` changes.
    public var names: [String] {
        var all: [String] = (unset ?? []).map(\.name)
        all += (self.set ?? []).map(\.name)
        let components: [String] = (backups ?? []).map(\.component) + (unsetBackups ?? [])
        all += components.map { "backups of \($0)" }
        if rehearses != nil { all.append(Self.nameOfRehearsals) }
        if drill != nil { all.append(Self.nameOfDrills) }
        return Set(all).sorted()
    }

    /// The values to hide in an answer or an error.
    public var secrets: Set<String> {
        let imported = (try? importedValues(file: "")) ?? []
        var found: Set<String> = []
        // Changes beyond the limits are refused unread, so nothing can quote them.
        for value in (imported + (self.set ?? [])).prefix(AssemblySettings.maximumVariables) {
            guard let text = value.value, text.utf8.count <= AssemblySettings.maximumBytes else { continue }
            let declared = value.isSecret.map { [value.name: $0] }
            found.formUnion(SecretInputs.values(among: [value.name: text], declared: declared))
        }
        return found
    }

    private func importedValues(file: String) throws -> [Value] {
        guard let envFile else { return [] }
        // Comments and UTF-16 make a file larger than its values.
        guard envFile.content.count <= 4 * AssemblySettings.maximumBytes else { throw Self.excess }
        let values: [String: String]
        do { values = try EnvFile.values(of: Array(envFile.content), file: file, mode: .compose) } catch {
            throw SourceError(error, file: file)
        }
        return values.sorted { $0.key < $1.key }.map {
            var value = Value(name: $0.key, component: envFile.component, value: $0.value, isSecret: envFile.isSecret)
            (value.file, value.importedFrom) = (envFile.file, envFile.importedFrom)
            return value
        }
    }

    private static func check(_ value: Value) throws {
        let name = value.name
        // A wrong name may be a misplaced value, so it is not quoted.
        guard isName(name) else { throw refusal("set", nameRule) }
        guard !name.hasPrefix("MEGAM_"), name != "GULP_RUN" else {
            throw refusal("set", "\(name) is set by the agent; choose a name that does not begin with MEGAM_")
        }
        try check(component: value.component, in: "set")
        guard (value.value == nil) != (value.storedSecret == nil) else {
            throw refusal("set", "\(name) needs either `value` or `storedSecret`")
        }
        guard value.value?.utf8.contains(0) != true else {
            throw refusal("set", "the value of \(name) has the character NUL; encode binary data by base64")
        }
        guard let secret = value.storedSecret else { return }
        guard value.component != nil else { throw refusal("set", "\(name): a stored secret needs a `component`") }
        guard SecretID(assembly: "any", name: secret) != nil else {
            throw refusal("set", "\(name): \(SecretID.nameRule)")
        }
    }

    private static func check(command: DrillCommand) throws {
        let field = "drill.command"
        try check(component: command.component, in: field)
        guard command.words.first?.isEmpty == false else {
            throw refusal(field, "`words` must begin with a program, such as sh")
        }
        guard !command.words.contains(where: { $0.utf8.contains(0) }) else {
            throw refusal(field, "a word has the character NUL; remove it")
        }
        let bytes = command.words.reduce(0) { $0 + $1.utf8.count + 1 }
        guard bytes <= DrillCommand.maximumBytes else {
            throw refusal(
                field, "it is longer than \(DrillCommand.maximumBytes >> 10) KiB; put a script into the image")
        }
    }

    /// Returns the path of an `env_file` in its shortest form; nil for `.env`, which is that of the whole assembly.
    private static func scope(_ file: String?, beside component: String?, in field: String) throws -> String? {
        guard let file else { return nil }
        guard component == nil else { throw refusal(field, "give either a `component` or a `file`") }
        guard (1...255).contains(file.utf8.count), file.utf8.allSatisfy({ $0 >= 0x20 }) else {
            throw refusal(field, "file: give the path that the compose file has under `env_file`")
        }
        let path: String = FileRequest.cleaned(file) ?? file
        return path == ".env" ? nil : path
    }

    private static func check(component: String?, in field: String) throws {
        guard let component, let complaint = Names.complaint(about: component) else { return }
        throw refusal(field, "component: \(complaint)")
    }

    private static func isName(_ name: String) -> Bool {
        guard name.utf8.count <= 128, let first = name.first, !first.isNumber, first != "-", first != "." else {
            return false
        }
        return name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) }
    }

    private static func refusal(_ field: String, _ text: String) -> SourceError {
        SourceError(file: "settings", field: field, text)
    }
}
