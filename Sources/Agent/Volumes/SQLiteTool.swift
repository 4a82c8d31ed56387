import Isolation
import LocalNode

/// Runs Debian's `sqlite3` on a component's database, confined like the component.
struct SQLiteTool {
    enum Verdict: Equatable {
        case whole
        case damaged(String)
        /// The program is missing, or the database needs an extension of its application.
        case unopened(String)
    }

    /// `SQLITE_CORRUPT` and `SQLITE_NOTADB`, which the program takes for its exit status.
    private static let damageStatuses: [Int32] = [11, 26]

    /// All paths are relative to it.
    let folder: String
    let limits: ToolLimits
    let timeout: Duration

    /// Copies a database that is in use. The open transaction keeps the copy from beginning again at each write.
    ///
    /// - Parameter copy: a path without spaces or quotes.
    func backUp(_ path: String, to copy: String) async throws {
        let commands = [".timeout 30000", "BEGIN; SELECT count(*) FROM sqlite_master", ".backup \(copy)"]
        try await tool(["-readonly", "./\(path)"] + commands).run()
    }

    /// Opens a database as its application would, which applies its journal, and reads all of it.
    func check(_ path: String) async -> Verdict {
        let verdict = await check(path, by: "integrity_check")
        // An index may need a function or a collation of the application, and the quick check leaves indexes out.
        guard case .unopened = verdict else { return verdict }
        return await check(path, by: "quick_check")
    }

    private func check(_ path: String, by pragma: String) async -> Verdict {
        do {
            let output = try await tool(["-safe", "./\(path)", "PRAGMA \(pragma)(1)"]).run()
            let lines = String(decoding: output, as: UTF8.self).split(whereSeparator: \.isNewline)
            return lines == ["ok"] ? .whole : .damaged(lines.suffix(2).joined(separator: " "))
        } catch {
            let isDamaged = Self.damageStatuses.contains { error.ending == .exited($0) }
            return isDamaged ? .damaged(error.description) : .unopened(error.description)
        }
    }

    private func tool(_ words: [String]) -> Tool {
        let program = ["sqlite3", "-batch", "-bail", "-init", "/dev/null"]
        return Tool(words: program + words, directory: folder, limits: limits.passing(to: folder), timeout: timeout)
    }
}
