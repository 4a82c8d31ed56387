import AssemblySources
import SecretRedaction

extension SettingList {
    /// The table of `megam env list`.
    var table: Table {
        var table = Table("NAME", "VALUE", "FROM", "GOES TO")
        for variable in variables {
            let value: String = variable.value ?? (variable.isSecret ? SecretFilter.mark : "-")
            var receivers = variable.components.joined(separator: ", ")
            if revision == nil { receivers = "waits for the first deployment" }
            table.add(variable.name, value, variable.source, receivers.isEmpty ? "-" : receivers)
        }
        return table
    }
}

extension SettingList.Variable {
    /// `megam env (overrides .env)`, or `kept from web.env`
    fileprivate var source: String {
        var text = origin.words(path: path)
        if let component { text += " --component \(component)" }
        if let file { text += path == nil ? " --env-file \(file)" : " import \(file)" }
        if let storedSecret { text += ", the secret \(storedSecret)" }
        if let overrides { text += " (overrides \(overrides.words(path: nil)))" }
        return text
    }
}

extension SettingList.Origin {
    fileprivate func words(path: String?) -> String {
        switch self {
        case .setting: return "megam env"
        case .input: return "--input"
        case .shell: return "the shell"
        case .envFile: return path ?? ".env"
        case .kept: return "kept from \(path ?? "an earlier deployment")"
        case .generated: return "generated"
        case .file: return "the file"
        case .other: return "another source"
        }
    }
}
