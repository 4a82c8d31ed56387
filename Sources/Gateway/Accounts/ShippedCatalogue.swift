import AccountModel
import AssemblySources
import Bundles
import EmbeddedFiles
import LaunchModel

/// The entries that come with the gateway. Their files are in `cluster/catalogue`, and `EmbeddedFiles` puts them into the program.
enum ShippedCatalogue {
    /// The first line of an entry's file is a comment that describes it.
    private static let entries = Task { () throws -> [CatalogueEntry] in
        var entries: [CatalogueEntry] = []
        let byName = Dictionary(grouping: EmbeddedFile.catalogue) { String($0.path.prefix { $0 != "/" && $0 != "." }) }
        for (name, files) in byName {
            let main = "\(name).yaml"
            let text = files.first { $0.path == main || $0.path == "\(name)/\(main)" }?.text ?? ""
            let upload =
                try files.count == 1 ? Upload(text: text, fileName: main) : archive(files, of: name, main: main)
            let result = await upload.check()
            var entry = CatalogueEntry(
                organisation: Ownership.standard, name: name,
                description: String(text.dropFirst(2).prefix { $0 != "\n" }),
                format: result.form ?? "", fileName: upload.fileName,
                bytes: files.reduce(0) { $0 + $1.text.utf8.count },
                inputs: result.inputs, by: "megam", updatedAt: .now, file: upload)
            entry.isShipped = true
            entries.append(entry)
        }
        return entries
    }

    /// Returns the entries as those of an organisation, with their files.
    static func entries(in organisation: String) async throws -> [CatalogueEntry] {
        try await entries.value.map { entry in
            var own = entry
            own.organisation = organisation
            return own
        }
    }

    private static func archive(_ files: [EmbeddedFile], of name: String, main: String) throws -> Upload {
        let entries = files.map { BundleEntry(path: $0.path, content: .file(Array($0.text.utf8), isExecutable: false)) }
        let tar = try PackedBundle(entries: entries).tar()
        return Upload(bytes: try tar.read(0..<tar.status().st_size), fileName: "\(name).tar", entry: "\(name)/\(main)")
    }
}
