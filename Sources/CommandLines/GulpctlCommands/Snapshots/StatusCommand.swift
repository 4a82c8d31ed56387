import Snapshots
import Trust

/// `gulpctl snapshot status`.
enum StatusCommand {
    static let command = Command(
        name: "snapshot status", summary: "Check a snapshot file and print its hash, revision, keys and size",
        arguments: "FILE",
        details: "Reads the whole file, and ends with 1 if it is damaged. Each revision of a key counts as a key.",
        flags: []
    ) { invocation in
        let path = try invocation.fileArgument(or: "snapshot status requires exactly one argument")
        let format = try invocation.options.outputFormat()
        let file = try SnapshotFile(path)
        let summary = try file.check()
        invocation.console.write(try bytes(of: summary, in: format))
        // Standard output keeps etcdctl's form.
        if let id = sealingKeyID(of: summary) {
            invocation.remark("The snapshot is of a secure cluster, and is sealed with the key \(id)")
        } else if summary.trust.isSecure {
            invocation.remark(
                "WARNING: the snapshot is of a cluster that was becoming secure, and may hold plain secrets")
        }
        if !file.hasChecksum {
            invocation.console.writeError("WARNING: \(path) has no SHA-256, so damaged values would not show\n")
        }
    }

    /// Nil unless the cluster was secure, so that no plain secret is left in its history.
    private static func sealingKeyID(of summary: SnapshotSummary) -> String? {
        guard let state = summary.trust.state, state.stage == .secure else { return nil }
        return String(state.sealingKeyID.filter(\.isHexDigit).prefix(16))
    }

    private static func bytes(of summary: SnapshotSummary, in format: any OutputFormat) throws -> [UInt8] {
        let (hash, revision, keys, size) = (summary.hash, summary.revision, summary.pairs, summary.bytes)
        let row = [String(hash, radix: 16), "\(revision)", "\(keys)", ClusterRows.size(Int64(size))]
        switch format {
        case is SimpleFormat: return Array("\(row.joined(separator: ", "))\n".utf8)
        case let format as TableFormat: return format.table(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"], [row])
        case is JSONFormat:
            let sealed = sealingKeyID(of: summary).map { #","sealingKey":"\#($0)""# } ?? ""
            let figures = #""hash":\#(hash),"revision":\#(revision),"totalKey":\#(keys),"totalSize":\#(size)"#
            return Array("{\(figures)\(sealed)}\n".utf8)
        case is FieldsFormat:
            var lines = FieldLines()
            lines.add("Hash", hash)
            lines.add("Revision", revision)
            lines.add("Keys", keys)
            lines.add("Size", size)
            return lines.bytes
        default: throw CommandFailure("protobuf not supported as output format", .badFeature)
        }
    }
}
