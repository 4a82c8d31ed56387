import AssemblyFile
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
        /// As ``usual``, because the listed files would give the running project another name.
        case renamed
    }

    /// The files in their order, by their paths from the folder. There is at least one.
    let files: [String]
    let rule: Rule

    var main: String { files[0] }

    /// The files to merge over the main one, by their paths from its folder.
    var overlays: [String] {
        let folder = main.split(separator: "/").dropLast()
        return files.dropFirst().map { path in
            let names = path.split(separator: "/")
            let common: Int = zip(folder, names.dropLast()).prefix { $0 == $1 }.count
            let back: [Substring] = Array(repeating: "..", count: folder.count - common)
            return (back + names.dropFirst(common)).joined(separator: "/")
        }
    }

    static let overrideNames: [String] = ComposeFile.usualNames.map { $0.replacing(".y", with: ".override.y") }

    /// Returns nil if the folder has no such files.
    ///
    /// - Parameters:
    ///   - shell: returns a variable of the user's shell.
    ///   - followsList: whether `COMPOSE_FILE` counts.
    init?(among folder: TemplateFiles, shell: @escaping (String) -> String? = { _ in nil }, followsList: Bool = true) {
        guard !SourceFile.hasTemplateMetadata(exists: folder.exists) else { return nil }
        let usual: String? = ComposeFile.usualNames.first(where: folder.exists)
        guard usual != nil || !SourceFile.ownNames.contains(where: folder.exists) else { return nil }
        var around = ComposeFile.Surroundings()
        (around.read, around.variable) = (folder.read, shell)
        let listed: [String] = followsList ? ComposeFile.listedFiles(in: around) : []
        // The reading warns of a list that is not followed.
        if Self.canFollow(listed, in: folder) {
            (files, rule) = (listed, .listed)
        } else if let usual {
            (files, rule) = ([usual] + Self.overrideNames.filter(folder.exists).prefix(1), .usual)
        } else {
            return nil
        }
    }

    private static func canFollow(_ list: [String], in folder: TemplateFiles) -> Bool {
        guard let first = list.first, list.count <= 100,
            list.allSatisfy({ !$0.hasPrefix("/") && (try? folder.read($0)) != nil })
        else { return false }
        guard first.contains("/") else { return true }
        guard ComposeFile.beginsInSubfolder(list) else { return false }
        // A folder with a file of megam's own form stays that project.
        guard let own = SourceFile.projectFile(among: folder) else { return true }
        return own == ImpliedCompose.dockerfile || (ComposeFile.usualNames + list).contains(own)
    }
}

extension SourceFile {
    /// Takes the further files of a folder whose main file this is.
    ///
    /// - Parameter withoutList: opens the folder as if it had no `COMPOSE_FILE`.
    mutating func follow(_ choice: ComposeChoice, withoutList: @escaping @Sendable () throws -> SourceFile) {
        overlays = choice.overlays
        fileRule = choice.rule
        if choice.rule == .listed { openFormer = withoutList }
        if ComposeFile.beginsInSubfolder(choice.files) { listFolder = Self.wayBack(from: choice.main) }
    }

    /// Returns the relative path from a file's folder back to the folder at which `path` starts.
    static func wayBack(from path: String) -> String {
        let depth: Int = split(path).folder.split(separator: "/").count { $0 != "." }
        return depth == 0 ? "." : repeatElement("..", count: depth).joined(separator: "/")
    }

    /// Opens a folder whose `COMPOSE_FILE` begins in a subfolder, as if a person had chosen its files.
    ///
    /// Returns nil unless the paths name exactly those files.
    package static func opening(listed paths: [String], in folder: String) throws -> SourceFile? {
        guard Disk.isFolder(folder), let choice = ComposeChoice(among: Disk.files(in: folder), shell: Disk.variable),
            ComposeFile.beginsInSubfolder(choice.files),
            paths.map({ wayOnDisk(from: folder, toFile: $0) }) == choice.files
        else { return nil }
        var source = try SourceFile(path: folder)
        source.fileRule = nil
        source.openFormer = nil
        return source
    }

    /// Whether `COMPOSE_FILE` has chosen a file in a subfolder, whose name is then the project's default.
    package var hasListedFolder: Bool { listFolder != nil }

    /// Returns the project without `COMPOSE_FILE`, with both names; nil unless the list gives it another name.
    package func withoutRenamingList() -> (source: SourceFile, name: String, listedName: String)? {
        guard var former = opened(as: .withoutList), former.isCompose, let name = try? former.outline().name,
            let listedName = try? outline().name, name != listedName
        else { return nil }
        former.fileRule = .renamed
        return (former, name, listedName)
    }
}
