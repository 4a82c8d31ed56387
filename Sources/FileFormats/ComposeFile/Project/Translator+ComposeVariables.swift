import AssemblyFile
import LaunchModel

extension ComposeFile {
    /// Returns the files that `COMPOSE_FILE` lists, in the shell or in `.env`; none if it is not set.
    ///
    /// A fault of `.env` is left to the reading of the project.
    package static func listedFiles(in around: Surroundings) -> [String] {
        let translator = Translator(file: "", given: [:], around: around)
        _ = try? translator.readDotenv(at: Place(file: ".env", path: ""))
        return translator.listedFiles
    }

    /// Whether the first of the listed files is in a subfolder, which is then the project's folder.
    package static func beginsInSubfolder(_ list: [String]) -> Bool {
        guard let first = list.first, first.contains("/") else { return false }
        return !["/", "~", "../"].contains(where: first.hasPrefix)
    }
}

/// Handles the `COMPOSE_…` variables, which steer Compose itself.
extension Translator {
    /// The `COMPOSE_…` variables of the shell that can cause a warning. The others concern the person's own use of Compose,
    /// and not the project.
    private static let watchedInShell: [String] = ["COMPOSE_FILE", "COMPOSE_ENV_FILES", "COMPOSE_DISABLE_ENV_FILE"]

    fileprivate var listedFiles: [String] {
        guard let list = variables.projectValue(of: "COMPOSE_FILE") else { return [] }
        let chosen: String = variables.projectValue(of: "COMPOSE_PATH_SEPARATOR") ?? ""
        return list.split(separator: chosen.isEmpty ? ":" : chosen).map {
            FileRequest.cleaned(String($0)) ?? String($0)
        }
    }

    /// Reads the project's `.env`, and returns its lines. As in Compose, the `.env` of the folder whose `COMPOSE_FILE` has
    /// chosen the project wins.
    func readDotenv(at place: Place) throws -> [EnvFile.Entry] {
        let outer: [EnvFile.Entry] = try around.listFolder.flatMap { try envFile("\($0)/.env", at: place) } ?? []
        let taken = Set(outer.filter { $0.value != nil }.map(\.name))
        let own: [EnvFile.Entry] = try envFile(".env", at: place) ?? []
        let entries: [EnvFile.Entry] = outer + own.filter { !taken.contains($0.name) }
        try variables.readDotenv(entries)
        if around.listFolder != nil, listedFiles.isEmpty {
            throw place.error("COMPOSE_FILE leads to this file through a link; list its real path")
        }
        return entries
    }

    /// Warns of the `COMPOSE_…` variables that have no effect.
    ///
    /// - Parameter file: the name of the first compose file.
    func warnOfComposeVariables(in entries: [EnvFile.Entry], of file: String) {
        var places: [String: Place] = [:]
        for entry in entries where entry.name.hasPrefix("COMPOSE_") { places[entry.name] = entry.place }
        for name in Self.watchedInShell where around.variable(name)?.isEmpty == false {
            places[name] = Place(file: file, path: name)
        }
        for (name, place) in places {
            if let reason = reason(against: name, of: file) { warn(at: place, "\(name) has no effect; \(reason)") }
        }
    }

    private func reason(against name: String, of file: String) -> String? {
        if name == "COMPOSE_FILE" { return reasonAgainstFileList(of: file) }
        if let reason = ComposeKeys.variables.idle[name] { return reason }
        // A project may use such a name for a value of its own.
        let isUsed: Bool = ComposeKeys.variables.taken.contains(name) || variables.inputs[name] != nil
        return isUsed ? nil : "megam does not know it"
    }

    /// Returns nil if `COMPOSE_FILE` names just the files that are read.
    private func reasonAgainstFileList(of file: String) -> String? {
        let wanted: [String] = listedFiles
        let read: [String] = [String(file.split(separator: "/").last ?? "")] + around.overlays
        guard around.warnsOfList, around.listFolder == nil, !wanted.isEmpty, wanted != read else { return nil }
        return
            "megam reads \(read.joined(separator: " and ")); see that each listed file exists, or name the files instead, as in \(ComposeFile.command(naming: wanted))"
    }
}

extension ComposeFile {
    /// Returns the command that deploys exactly the listed files.
    package static func command(naming files: [String]) -> String {
        // If the first file is in a subfolder, name `.` too. Otherwise the `.env` of the current folder would not be read.
        let words: [String] = beginsInSubfolder(files) ? ["."] + files : files
        return "megam deploy " + words.joined(separator: " -f ").prefix(300)
    }
}
