import Bundles
import LaunchModel

/// A field that differs between two specifications, named as in an assembly's file.
public struct FieldChange: Codable, Hashable, Sendable {
    /// Such as `components.web.env.PORT`.
    public var field: String
    /// nil if the field is added.
    public var old: String?
    /// nil if the field is removed.
    public var new: String?

    /// Returns all differences. A component or policy that is added or removed is one difference.
    static func between(_ old: AssemblySpecification, _ new: AssemblySpecification) -> [FieldChange] {
        let components = between(
            old.components, new.components, in: "components", name: \.name, fields: \.fields,
            summary: { "count \($0.count)" })
        let policies = between(
            old.policies ?? [], new.policies ?? [], in: "policies", name: \.name, fields: { flatten($0) },
            summary: { "for \($0.components.joined(separator: ", "))" })
        var changes = between(old.ownFields, new.ownFields, in: "")
        changes += between(old.inputs, new.inputs, in: "inputs")
        changes += between(old.secretFields, new.secretFields, in: "inputs")
        changes += components + policies
        changes += between(old.outputTerms, new.outputTerms, in: "outputs")
        changes += trialSettings(old.settings, new.settings)
        // A setting with the file's own value makes a revision too, and nothing else would show why.
        return changes.isEmpty ? between(old.settingFields, new.settingFields, in: "settings") : changes
    }

    /// Compares the settings of rehearsals and drills. Viewers read the changes, so a command's words are left out.
    private static func trialSettings(_ old: AssemblySettings?, _ new: AssemblySettings?) -> [FieldChange] {
        func switches(_ settings: AssemblySettings?) -> [String: String] {
            let rehearsals = settings?.rehearses == true ? "on" : "off"
            let drills = settings?.drill?.isEnabled == false ? "off" : "on"
            return ["rehearsals": rehearsals, "drills": drills]
        }
        var changes = between(switches(old), switches(new), in: "settings")
        let before: DrillCommand? = old?.drill?.command
        let after: DrillCommand? = new?.drill?.command
        guard before != after else { return changes }
        var change = FieldChange(field: "settings.drills.command", old: nil, new: nil)
        if before != nil { change.old = "a command" }
        if after != nil { change.new = before == nil ? "a command" : "another command" }
        changes.append(change)
        return changes
    }

    /// Returns the differences of a plan. An image that is still to be built is not listed as removed.
    static func beforeBuilds(_ old: AssemblySpecification, _ new: AssemblySpecification) -> [FieldChange] {
        let all = between(old, new)
        let results = new.components.filter { $0.pendingBuild != nil }.flatMap {
            ["components.\($0.name).image-id", "components.\($0.name).build.architecture"]
        }
        let others = all.filter { $0.new != nil || !results.contains($0.field) }
        // A build for a newer base image changes nothing else.
        return others.isEmpty ? all : others
    }

    /// Returns the names of the fields for which a run must be replaced.
    static func reasons(toReplace old: ComponentSpecification, by new: ComponentSpecification) -> [String] {
        var old = old
        let opensOtherPorts = old.portsOpenedByRoutes != new.portsOpenedByRoutes
        old.container?.portsForRoutes = new.container?.portsForRoutes
        (old.count, old.update, old.dependsOn) = (new.count, new.update, new.dependsOn)
        (old.aliases, old.routes) = (new.aliases, new.routes)
        (old.networks, old.crossesNetworks) = (new.networks, new.crossesNetworks)
        old.findsOwnAddress = new.findsOwnAddress
        (old.backup, old.declinesBackup) = (new.backup, new.declinesBackup)
        if old.offer != nil, new.offer != nil { old.offer = new.offer }
        return between(old.fields, new.fields, in: "").map(\.field) + (opensOtherPorts ? ["routes"] : [])
    }

    private static func between(_ old: [String: String], _ new: [String: String], in parent: String) -> [FieldChange] {
        Set(old.keys).union(new.keys).sorted().filter { old[$0] != new[$0] }
            .map { FieldChange(field: path(parent, $0), old: old[$0], new: new[$0]) }
    }

    private static func between<Part: Equatable>(
        _ old: [Part], _ new: [Part], in parent: String, name: (Part) -> String, fields: (Part) -> [String: String],
        summary: (Part) -> String
    ) -> [FieldChange] {
        let before = Dictionary(old.map { (name($0), $0) }) { first, _ in first }
        let after = Dictionary(new.map { (name($0), $0) }) { first, _ in first }
        let changes = Set(before.keys).union(after.keys).sorted().filter { before[$0] != after[$0] }.flatMap { key in
            if let old = before[key], let new = after[key] {
                return between(fields(old), fields(new), in: path(parent, key)).map { change in
                    guard change.field == "components.\(key).script-inputs" else { return change }
                    // They hold secrets, and are not meant for people.
                    return FieldChange(
                        field: change.field, old: change.old.map { _ in "(secret)" },
                        new: change.new.map { _ in "(secret)" })
                }
            }
            return [FieldChange(field: path(parent, key), old: before[key].map(summary), new: after[key].map(summary))]
        }
        let orders = [old, new].map { $0.map(name).joined(separator: ", ") }
        return changes.isEmpty && orders[0] != orders[1]
            ? [FieldChange(field: parent, old: orders[0], new: orders[1])] : changes
    }
}

extension AssemblySpecification {
    fileprivate var ownFields: [String: String] { keepRevisions.map { ["keep-revisions": "\($0)"] } ?? [:] }

    fileprivate var settingFields: [String: String] {
        var fields: [String: String] = [:]
        for setting in settings?.variables ?? [] { fields[setting.inputName] = "set" }
        for setting in settings?.backups ?? [] {
            fields["backups.\(setting.component)"] = setting.isEnabled ? "on" : "off"
        }
        return fields
    }

    fileprivate var secretFields: [String: String] {
        Dictionary(uniqueKeysWithValues: (declaredSecrets ?? [:]).map { ("\($0.key).secret", "\($0.value)") })
    }
}

extension ComponentSpecification {
    fileprivate var fields: [String: String] {
        var whole = self
        whole.update = update ?? UpdateRule()
        whole.container?.imageBuild?.archive = nil
        whole.container?.imageBuild?.contexts = nil
        whole.templatedVariables = nil
        whole.container?.mounts = nil
        whole.container?.exposedPorts = nil
        whole.container?.portsForRoutes = nil
        whole.container?.networkOwner = nil
        whole.container?.hasNoNetwork = nil
        whole.declinesBackup = nil
        whole.platformValues = nil
        whole.archive?.isAutomatic = nil
        if backup?.isAutomatic == true { whole.backup = nil }
        var fields = flatten(whole)
        fields["network"] = container?.writtenNetwork
        if declinesBackup == true { fields["backup"] = "none" }
        if backup?.isAutomatic == true {
            fields["backup"] = "auto, of \(backedUpVolumes.map(\.name).joined(separator: ", "))"
        }
        fields["expose"] = (container?.exposedPorts ?? container?.portsForRoutes).map { "\($0)" }
        for mount in container?.mounts ?? [] {
            let inVolume = mount.volume.map { "the volume \($0)" + (mount.file.map { ", at \($0)" } ?? "") }
            let source = inVolume ?? mount.nodePath ?? mount.file ?? "the variable \(mount.variable ?? "")"
            fields["mounts.\(mount.path)"] = source + (mount.isWritable == true ? " (writable)" : "")
            fields["mounts.\(mount.path).mode"] = mount.mode.map { "0" + String($0, radix: 8) }
            fields["mounts.\(mount.path).uid"] = mount.uid.map(String.init)
            fields["mounts.\(mount.path).gid"] = mount.gid.map(String.init)
        }
        fields["build.context"] = container?.imageBuild?.context.textOfContext
        for context in container?.imageBuild?.contexts ?? [] {
            let folder = context.folder?.textOfContext
            fields["build.contexts.\(context.name)"] = folder ?? context.image ?? context.component
        }
        for told in ["build.context.digest", "build.context.bytes"] { fields[told] = nil }
        fields["command"] = ([command] + arguments).map { $0.isEmpty || $0.contains(" ") ? "\"\($0)\"" : $0 }.joined(
            separator: " ")
        fields["restart.attempts"] = restart.limit.map(String.init)
        fields["files"] = files.map { "\($0.digest.prefix(12)) (\($0.bytes) bytes)" }
        for told in ["arguments", "restart.has-own-limit", "files.digest", "files.bytes"] { fields[told] = nil }
        return fields
    }
}

private func path(_ parent: String, _ child: String) -> String {
    [parent, child].filter { !$0.isEmpty }.joined(separator: ".")
}

/// Returns a record's values by their paths. It goes by the JSON form, so it covers fields that are added later.
private func flatten(_ record: some Record) -> [String: String] {
    var fields: [String: String] = [:]
    (try? JSONTree(json: record.json))?.flatten(at: "", into: &fields)
    return fields
}

extension JSONTree {
    /// Stored keys that the file spells differently. The file has no level for the empty ones.
    private static let spellings = [
        "environment": "env", "resources": "", "container": "", "millicores": "cores", "memoryBytes": "memory",
        "number": "", "imageBuild": "build", "hasNames": "names", "sharedMemoryBytes": "shm-size", "isUDP": "udp",
        "isFilledFromImage": "from-image", "isAutomatic": "auto", "isReadOnly": "read-only", "isNamed": "named",
        "holder": "shared", "content": "from-folder", "hasInit": "init", "isPrivileged": "privileged",
        "inherits": "inherit", "hasTerminal": "tty", "keepsInputOpen": "stdin-open", "pulls": "pull",
        "secretTexts": "secrets", "hasNoScratch": "no-scratch",
        "awaitsStartOf": "only-started", "check": "", "isCopy": "copy", "crossesNetworks": "cross-networks",
        "findsOwnAddress": "own-addresses",
    ]

    fileprivate func flatten(at parent: String, into fields: inout [String: String]) {
        switch self {
        case .object(let children):
            let hasUsersKeys =
                [
                    "env", "offer.env", "requirements.labels", "build.args", "build.secrets", "options.tmpfs",
                    "options.sysctls",
                ]
                .contains(parent) || (parent.hasPrefix("options.") && parent.hasSuffix(".env"))
            for (key, child) in children {
                let place = path(parent, hasUsersKeys ? key : Self.spelling(of: key))
                if case .whole(let number) = child {
                    fields[place] = Self.quantity(number, key: key)
                } else {
                    child.flatten(at: place, into: &fields)
                }
            }
        case .array(let elements):
            var words: [String] = []
            for (index, element) in elements.enumerated() {
                guard case .object(var children) = element else {
                    words.append(element.word)
                    continue
                }
                let key = ["name", "variable", "component"].first { children[$0] != nil }
                let name = key.flatMap { children.removeValue(forKey: $0) }?.word ?? "\(index)"
                words.append(name)
                JSONTree.object(children).flatten(at: path(parent, name), into: &fields)
            }
            if !words.isEmpty { fields[parent] = "[\(words.joined(separator: ", "))]" }
        default: fields[parent] = word
        }
    }

    private var word: String { if case .text(let text) = self { text } else { String(decoding: json, as: UTF8.self) } }

    private static func spelling(of key: String) -> String {
        let stem = key.hasSuffix("Milliseconds") ? key.dropLast("Milliseconds".count) : key[...]
        return spellings[key] ?? stem.map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined()
    }

    private static func quantity(_ number: Int64, key: String) -> String {
        if key.hasSuffix("Milliseconds") { return number % 1_000 == 0 ? "\(number / 1_000)s" : "\(number)ms" }
        if key == "millicores" { return "\(Double(number) / 1_000)" }
        return ["memoryBytes", "sharedMemoryBytes"].contains(key) && number % (1 << 20) == 0
            ? "\(number >> 20)MiB" : "\(number)"
    }
}

extension FileBundle {
    /// The size of a list of parts says nothing about its context.
    fileprivate var textOfContext: String { digest.prefix(12) + (PartList.mayBe(self) ? "" : " (\(bytes) bytes)") }
}
