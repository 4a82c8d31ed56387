import AgentCore
import ComponentFiles
import Glibc
import LocalNode

/// Reads a component's outputs: the lines NAME=VALUE of the file that MEGAM_OUTPUTS names.
///
/// The file is untrusted, so malformed lines and everything past the limits are ignored. Only a regular file without
/// links is read, because a link could expose files that the agent may read and the component may not.
enum Outputs {
    typealias File = (run: RunKey, path: String)

    static let mostBytes = 4 << 10
    static let mostNames = 32

    /// Detects a change of the file without reading it.
    struct Stamp: Hashable, Sendable {
        var inode: UInt64
        var size: Int64
        var changedSeconds: Int
        var changedNanoseconds: Int
    }

    /// Reads the outputs. Returns nil if there is no such regular file, or if it still has the stamp `known`.
    static func read(_ path: String, unless known: @autoclosure () -> Stamp?) -> (
        outputs: [String: String], stamp: Stamp
    )? {
        let slash = path.lastIndex(of: "/") ?? path.startIndex
        guard let found = try? ComponentFile(String(path[..<slash]), String(path[slash...])), let file = found.open()
        else { return nil }
        defer { close(file) }
        let status = found.status
        let stamp = Stamp(
            inode: UInt64(status.st_ino), size: Int64(status.st_size), changedSeconds: status.st_mtim.tv_sec,
            changedNanoseconds: status.st_mtim.tv_nsec)
        guard stamp != known(), let bytes = readAll(file, limitBytes: mostBytes + 1) else { return nil }
        return (parse(bytes), stamp)
    }

    static func parse(_ bytes: [UInt8]) -> [String: String] {
        var whole = bytes[...]
        if whole.count > mostBytes {
            // Drop the line that the limit cuts.
            whole = whole.prefix(mostBytes)
            whole = whole[..<(whole.lastIndex(of: UInt8(ascii: "\n")) ?? whole.startIndex)]
        }
        var outputs: [String: String] = [:]
        for line in whole.split(separator: UInt8(ascii: "\n")) {
            guard let text = String(validating: line, as: UTF8.self), let equals = text.firstIndex(of: "=") else {
                continue
            }
            let name = String(text[..<equals])
            var value = text[text.index(after: equals)...]
            if value.hasSuffix("\r") { value.removeLast() }
            guard isName(name), !value.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }),
                outputs[name] != nil || outputs.count < mostNames
            else { continue }
            outputs[name] = String(value)
        }
        return outputs
    }

    private static func isName(_ name: String) -> Bool {
        guard let first = name.unicodeScalars.first, first.isASCII, first.properties.isAlphabetic || first == "_" else {
            return false
        }
        return name.unicodeScalars.allSatisfy {
            $0.isASCII && ($0.properties.isAlphabetic || ("0"..."9").contains($0) || "._-".unicodeScalars.contains($0))
        }
    }
}
