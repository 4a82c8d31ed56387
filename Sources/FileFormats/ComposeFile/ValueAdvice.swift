import LaunchModel
import SecretRedaction

/// Says how the reader of a message can supply a value that a file lacks.
package enum ValueAdvice: Sendable {
    /// The reader has the project's folder.
    case folder
    /// The files come from a repository, so only the settings of this assembly can help.
    case push(assembly: String)
    /// Only the variables of this assembly's previews can help. Production's must stay as they are.
    case preview(assembly: String)

    /// The command's first words, and the flag that names the assembly.
    private var command: (start: String, end: String) {
        switch self {
        case .folder: ("megam env", "")
        case .push(let assembly): ("megam env", " --name \(assembly)")
        case .preview(let assembly): ("megam preview env", " --name \(assembly)")
        }
    }

    package func toSet(_ name: String) -> String {
        if case .folder = self { return "set it in .env, or give --input \(name)=VALUE" }
        // A name alone asks for the value, which keeps a secret out of the shell's history.
        let isSecret: Bool = SecretInputs.holdsSecret(name, value: nil, declared: nil)
        return "set it by \(command.start) set \(name)\(isSecret ? "" : "=VALUE")\(command.end)"
    }

    /// - Parameter path: the missing `env_file`, as the compose file names it.
    func toImport(_ path: String) -> String {
        let isPlain: Bool = path.allSatisfy { $0.isLetter || $0.isNumber || "._-/".contains($0) }
        let word: String = isPlain ? path : "'\(path.replacing("'", with: #"'\''"#))'"
        let scope: String = path == ".env" ? "" : " --env-file \(word)"
        let importing = "\(command.start) import FILE\(scope)\(command.end)"
        switch self {
        case .folder:
            return
                "create it, or write `{path: …, required: false}`, or store its values on the cluster by \(importing)"
        case .push: return "store its values on the cluster by \(importing)"
        case .preview: return "give previews their own values by \(importing)"
        }
    }
}
