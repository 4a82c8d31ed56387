/// Recognises the files that tools leave in a project's folder, and that nobody means to send to the nodes.
enum ToolFiles {
    /// `node_modules` is missing on purpose: nothing installs it on the node.
    private static let names: Set = [
        ".venv", "venv", "__pycache__", ".tox", ".nox", ".mypy_cache", ".pytest_cache", ".ruff_cache", ".env", ".idea",
        ".vscode", ".terraform", ".hg", ".svn", ".direnv",
    ]

    /// The first such name in a path.
    static func name(in path: BundlePath) -> String? { path.names.first(where: names.contains) }
}

extension PackedBundle {
    /// Suggests lines for an ignore file if the bundle holds clutter, or one of these paths.
    package func advice(onLeavingOut unwanted: Set<String>, by ignoreFile: String) -> String? {
        let paths: [BundlePath] = (try? readIndex().entries.map(\.path)) ?? parts.flatMap { Array($0.draft.items.keys) }
        let names = Set(
            paths.compactMap { unwanted.contains($0.description) ? $0.description : ToolFiles.name(in: $0) })
        guard !names.isEmpty else { return nil }
        return
            "the folder holds \(names.sorted().prefix(10).joined(separator: ", ")), which would be sent to the nodes "
            + "unsealed; list what is not needed in \(ignoreFile)"
    }

    /// Suggests a `.megamignore` if the bundle holds clutter. It says nothing if the bundle has such a file.
    package func adviceOnClutter() -> String? {
        guard let paths = try? readIndex().entries.map(\.path),
            !paths.contains(where: { $0.name == IgnoreRules.fileName })
        else { return nil }
        let names = Set(paths.compactMap(ToolFiles.name)).sorted()
        guard !names.isEmpty else { return nil }
        return "the folder holds \(names.joined(separator: ", ")), which would be sent to the nodes; "
            + "list what they do not need in a \(IgnoreRules.fileName), in the syntax of .gitignore"
    }
}
