import ComposeFile
import TOSCA

/// The compose files that a project's folder stands for, by one rule for the disk, uploads and commits.
struct ComposeChoice {
    /// How a folder has come by its files.
    enum Rule: String, Codable, Sendable, CaseIterable {
        /// The file of a usual name, with its override.
        case usual
        /// `COMPOSE_FILE` lists them.
        case listed
    }

    let main: String
    /// The files to merge over it, in order.
    let overlays: [String]
    let rule: Rule

    /// Returns nil if the folder has no such files.
    ///
    /// - Parameters:
    ///   - shell: returns a variable of the user's shell.
    ///   - followsList: whether `COMPOSE_FILE` counts.
    init?(among files: TemplateFiles, shell: @escaping (String) -> String? = { _ in nil }, followsList: Bool = true) {
        guard !SourceFile.hasTemplateMetadata(exists: files.exists) else { return nil }
        let usual: String? = ComposeFile.usualNames.first(where: files.exists)
        guard usual != nil || !SourceFile.ownNames.contains(where: files.exists) else { return nil }
        var around = ComposeFile.Surroundings()
        (around.read, around.variable) = (files.read, shell)
        let listed: [String] = followsList ? ComposeFile.listedFiles(in: around) : []
        // The reading warns of a list that is not followed. A first file elsewhere would move the project's folder.
        if let first = listed.first, !first.contains("/"), listed.count <= 100,
            listed.allSatisfy({ !$0.hasPrefix("/") && (try? files.read($0)) != nil })
        {
            (main, overlays, rule) = (first, Array(listed.dropFirst()), .listed)
        } else if let usual {
            let overrides: [String] = ComposeFile.usualNames.map { $0.replacing(".y", with: ".override.y") }
            (main, overlays, rule) = (usual, Array(overrides.filter(files.exists).prefix(1)), .usual)
        } else {
            return nil
        }
    }
}

extension SourceFile {
    /// Takes the further files of a folder whose main file this is.
    mutating func follow(_ choice: ComposeChoice) { (overlays, fileRule) = (choice.overlays, choice.rule) }

    /// Returns the way from a file's folder back to the folder from which its relative path starts.
    static func wayBack(from path: String) -> String {
        let depth: Int = split(path).folder.split(separator: "/").count { $0 != "." }
        return depth == 0 ? "." : repeatElement("..", count: depth).joined(separator: "/")
    }
}

extension SourceFile {
    /// Returns the name that a folder's project has without `COMPOSE_FILE`; nil unless that has chosen this file.
    package func nameWithoutList(in folder: String) -> String? {
        fileRule == .listed ? (try? SourceFile(path: folder, followsList: false).outline())?.name : nil
    }
}
