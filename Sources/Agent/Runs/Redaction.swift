import LaunchModel
import LocalNode

/// Prepares a component's output for a report: short, on one line, and without its secrets.
struct Redaction: Sendable {
    static let mostBytes = 300
    /// A text that ends with this much of a secret was probably cut in the middle of it.
    private static let telltaleBytes = 8

    private let secrets: [[UInt8]]

    init(_ values: [String]) {
        // Logs are read line by line, so each line of a secret is one too, unless it is as short as a brace.
        let lines = values.flatMap { $0.split(whereSeparator: \.isNewline).filter { $0.count > 3 }.map(String.init) }
        secrets = Set(values + lines).filter { !$0.isEmpty }.map { Array($0.utf8) }.sorted { $0.count > $1.count }
    }

    /// Reads the secrets of an instance's latest run, and the key to its queues. Their sources may have changed since.
    init(of instance: InstanceID, in data: DataDirectory) {
        let bytes = (try? readSmallFile(Self.path(instance, data))) ?? []
        let key = NodeMessaging.key(of: instance.assembly, in: data) ?? ""
        self.init(bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) } + [key])
    }

    static func save(_ values: [String], of instance: InstanceID, in data: DataDirectory) throws(AgentError) {
        try replaceFile(path(instance, data), Array(values.joined(separator: "\0").utf8))
    }

    private static func path(_ instance: InstanceID, _ data: DataDirectory) -> String {
        "\(data.folder(of: instance))/secrets"
    }

    /// Hides the secrets in the first `limitBytes` of a text, and drops the rest.
    func hiding(_ text: String, limitBytes: Int) -> String {
        var rest = Array(text.utf8)[...]
        var shown: [UInt8] = []
        while let byte = rest.first, shown.count < limitBytes {
            let secret = secrets.first {
                rest.starts(with: $0) || (rest.count >= Self.telltaleBytes && $0.starts(with: rest))
            }
            if secret == nil { shown.append(byte < 0x20 || byte == 0x7F ? 0x20 : byte) } else { shown += "***".utf8 }
            rest = rest.dropFirst(secret?.count ?? 1)
        }
        while shown.last == 0x20 { shown.removeLast() }
        return String(decoding: shown, as: UTF8.self) + (rest.isEmpty ? "" : "…")
    }

    func excerpt(_ text: String) -> String { hiding(text, limitBytes: Self.mostBytes) }
}
