import AssemblyFile
import LaunchModel

/// Warns of the `COMPOSE_…` lines of `.env` that would steer Compose, and have no effect here.
extension Translator {
    /// - Parameter file: the name of the first compose file.
    func warnOfComposeVariables(in entries: [EnvFile.Entry], of file: String) {
        for entry in entries where entry.name.hasPrefix("COMPOSE_") && !ComposeKeys.takenVariables.contains(entry.name)
        {
            let reason: String?
            if entry.name == "COMPOSE_FILE" {
                reason = reasonAgainstFileList(of: file)
            } else {
                // A project may use such a name for a value of its own.
                let isUsed: Bool = variables.inputs[entry.name] != nil
                reason = ComposeKeys.idleVariables[entry.name] ?? (isUsed ? nil : "megam does not know it")
            }
            if let reason { warn(at: entry.place, "\(entry.name) has no effect; \(reason)") }
        }
    }

    /// Returns nil if `COMPOSE_FILE` names just the files that are read.
    private func reasonAgainstFileList(of file: String) -> String? {
        let separator: String =
            variables.dotenvValue(of: "COMPOSE_PATH_SEPARATOR").flatMap { $0.isEmpty ? nil : $0 } ?? ":"
        let wanted: [String] = (variables.dotenvValue(of: "COMPOSE_FILE") ?? "").split(separator: separator).map {
            FileRequest.cleaned(String($0)) ?? String($0)
        }
        let read: [String] = [String(file.split(separator: "/").last ?? "")] + around.overlays
        guard let first = wanted.first, wanted != read else { return nil }
        let words: String = ([first] + wanted.dropFirst().map { "-f \($0)" }).joined(separator: " ")
        return
            "megam reads \(read.joined(separator: " and ")); name the files instead, as in megam deploy \(words.prefix(300))"
    }
}
