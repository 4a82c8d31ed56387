import TOSCAModel

/// Writes the inputs of a playbook as a YAML file of extra variables.
public enum AnsibleText {
    /// Each value keeps its type, and no text in it is evaluated as a template.
    public static func variables(_ inputs: [String: Term]) -> String { yaml(.map(inputs)) + "\n" }

    private static func yaml(_ term: Term) -> String {
        switch term {
        case .null, .boolean, .integer: return term.json
        case .float(let text): return "!!float " + quoted(text)
        case .list(let items): return "[" + items.map(yaml).joined(separator: ", ") + "]"
        case .map(let entries):
            let members = entries.sorted { $0.key < $1.key }.map { "? \(yaml(.string($0.key))) : \(yaml($0.value))" }
            return "{" + members.joined(separator: ", ") + "}"
        default:
            // Ansible refuses conditions that are built from unsafe texts, so only possible templates are marked.
            return (term.text.utf8.contains(UInt8(ascii: "{")) ? "!unsafe " : "") + quoted(term.text)
        }
    }

    /// YAML folds or refuses several characters beyond ASCII, so all of them are escaped.
    private static func quoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            if (" "..."~").contains(scalar), scalar != "\"", scalar != "\\" {
                result.unicodeScalars.append(scalar)
            } else {
                let digits = String(scalar.value, radix: 16)
                result += "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
            }
        }
        return result + "\""
    }
}
