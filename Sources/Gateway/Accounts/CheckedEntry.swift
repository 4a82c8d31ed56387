import AccountModel
import AssemblySources
import LaunchModel
import REST

/// A file that has passed the checks of a launch, and so may enter the catalogue.
struct CheckedEntry {
    let summary: CatalogueEntry
    /// The file, which is sealed before it is stored.
    var content: [UInt8]
    /// The file to read within an archive.
    let entry: String?
    let replaces: Bool

    init(_ new: NewCatalogueEntry, in organisation: String, by author: String) async throws {
        let description = try Rules.line(new.description ?? "", field: "description", limit: 1_000)
        content = new.text.map { Array($0.utf8) } ?? new.base64.flatMap(Upload.bytes(ofBase64:)) ?? []
        guard content.count <= NewCatalogueEntry.maximumBytes else {
            throw Problem(
                413, "an entry of the catalogue has at most 16 MiB; launch a larger file directly",
                cause: .init(.tooLarge, .catalogueEntry, limit: NewCatalogueEntry.maximumBytes))
        }
        let upload = Upload(
            text: new.text, base64: new.base64, fileName: new.fileName, entry: new.entry,
            name: try new.name.map(Rules.name))
        let result = await upload.check()
        guard result.valid, let format = result.form else { throw Self.refusal(result.errors) }
        guard let name = result.name else { throw Problem.invalid("name", "the file has no name; give one") }
        // Loading finds more than checking, such as a reference to a running assembly's files, but needs every input.
        if !result.inputs.contains(where: \.missing) {
            do { _ = try await upload.load() } catch let error as SourceError { throw Self.refusal(error.errors) }
        }
        summary = CatalogueEntry(
            organisation: organisation, name: try Rules.name(name), description: description, format: format,
            fileName: new.fileName, bytes: content.count, inputs: result.inputs, by: author, updatedAt: .now)
        entry = new.entry
        replaces = new.replace ?? false
    }

    private static func refusal(_ errors: [Remark]) -> Problem {
        let details = errors.map {
            Problem.Detail(field: $0.field, message: $0.text, file: $0.file, line: $0.line, column: $0.column)
        }
        return Problem(422, errors.map(\.message).joined(separator: "\n"), cause: .init(.invalidFile), errors: details)
    }
}
