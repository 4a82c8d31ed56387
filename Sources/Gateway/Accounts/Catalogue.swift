import AccountModel
import AssemblySources
import Foundation
import LaunchModel
import REST

private let entryInPath = Parameter.path("name", "The entry.", example: "shop")
private let addSummary = "Puts a file into the catalogue."
private let maximumEntries: Int64 = 1_000
/// The limit of all catalogues in a database that the store carries. One organisation gets half of what the others leave.
let mostSharedCatalogueBytes: Int64 = 128 << 20

extension Accounts {
    var catalogueRoutes: [Route] {
        let (one, both) = ("/v2/catalogue/{organisation}/{name}", [organisationInPath, entryInPath])
        return [
            .json(
                .get, "/v2/catalogue", "Lists the catalogue.",
                parameters: [organisationFilter, withShipped] + Paging.parameters,
                handler: listEntries),
            .json(
                .post, "/v2/catalogue", addSummary, access: .role(.operator), body: NewCatalogueEntry.self, status: 201,
                handler: addEntry
            )
            .limitingBody(to: NewCatalogueEntry.maximumBytes * 3 / 2),
            // A file may hold the defaults of secret inputs, so viewers see only the list.
            .json(
                .get, one, "Shows an entry with its file.", access: .role(.operator), parameters: both,
                handler: showEntry),
            .json(
                .delete, one, "Removes an entry from the catalogue.", access: .role(.operator), parameters: both,
                handler: removeEntry),
        ]
    }

    /// Puts files into the catalogue without a login: all of them, or none.
    public func addToCatalogue(_ files: [NewCatalogueEntry]) async throws -> [CatalogueEntry] {
        var checked: [CheckedEntry] = []
        for file in files {
            checked.append(try await entry(file, in: file.organisation ?? Ownership.standard, by: commandLine))
        }
        return try await database.write { [checked] sql in
            for new in checked {
                try sql.store(new)
                try sql.recordCommand(
                    "catalogue-add", addSummary, subject: new.summary.name, organisation: new.summary.organisation)
            }
            return checked.map(\.summary)
        }
    }

    private var withShipped: Parameter<Bool> { .flag("shipped", "Also the entries that come with the gateway.") }

    private func listEntries(_ call: Call) async throws -> Listing<CatalogueEntry> {
        let visible: Statement = call.caller.isAdmin ? "TRUE" : "organisation IN \(list: call.caller.roles.keys)"
        let wanted: Statement = call[organisationFilter].map { "organisation = \($0)" } ?? "TRUE"
        let rows = try await database.read {
            try $0.run("SELECT summary FROM catalogue WHERE \(sql: visible) AND \(sql: wanted)")
        }
        let own = try rows.map(summary)
        return try await call.page(
            own + shippedEntries(for: call, besides: own), by: { "\($0.organisation) \($0.name)" })
    }

    /// Lists the shipped entries once: in the organisation that is asked for, or else in the caller's usual one.
    private func shippedEntries(for call: Call, besides own: [CatalogueEntry]) async throws -> [CatalogueEntry] {
        let caller = call.caller
        let usual = ([Ownership.standard] + caller.roles.keys.sorted()).first { caller.may(.operator, in: $0) }
        guard call[withShipped], let organisation = call[organisationFilter] ?? usual ?? caller.roles.keys.min(),
            caller.may(.viewer, in: organisation),
            try await database.read({ try $0.hasOrganisation(organisation) })
        else { return [] }
        var entries = try await ShippedCatalogue.entries(in: organisation)
        entries.removeAll { entry in own.contains { $0.organisation == organisation && $0.name == entry.name } }
        for index in entries.indices { entries[index].file = nil }
        return entries
    }

    private func addEntry(_ call: Call, _ new: NewCatalogueEntry) async throws -> CatalogueEntry {
        let organisation = try new.organisation ?? usualOrganisation(of: call.caller)
        call.audit(subject: new.name, organisation: organisation)
        try call.caller.require(.operator, in: organisation)
        let checked = try await entry(new, in: organisation, by: call.caller.email)
        call.audit(subject: checked.summary.name)
        try await write(for: call) { try $0.store(checked) }
        return checked.summary
    }

    /// Returns the entry as it is stored.
    private func entry(_ new: NewCatalogueEntry, in organisation: String, by author: String) async throws
        -> CheckedEntry
    {
        var checked = try await CheckedEntry(new, in: organisation, by: author)
        let name = SealedColumns.name(ofEntry: checked.summary.name, in: organisation)
        checked.content = try await sealed.seal(checked.content, named: name)
        return checked
    }

    private func usualOrganisation(of caller: Caller) throws -> String {
        if caller.may(.operator, in: Ownership.standard) { return Ownership.standard }
        let names = caller.roles.keys.filter { caller.may(.operator, in: $0) }.sorted()
        guard names.count == 1 else {
            throw Problem.invalid("organisation", "name one of \(names.joined(separator: ", "))")
        }
        return names[0]
    }

    private func showEntry(_ call: Call) async throws -> CatalogueEntry {
        let (condition, missing) = try addressedEntry(call)
        let rows = try await database.read { try $0.run("SELECT * FROM catalogue WHERE \(sql: condition)") }
        guard let row = rows.first else {
            let organisation = try call.organisation(requiring: .operator)
            try await database.read { try $0.requireOrganisation(organisation) }
            let shipped = try await ShippedCatalogue.entries(in: organisation)
            guard let entry = shipped.first(where: { $0.name == call[entryInPath] }) else { throw missing }
            return entry
        }
        var entry = try summary(in: row)
        let main = try row.optionalText("entry")
        let name = SealedColumns.name(ofEntry: try row.text("name"), in: try row.text("organisation"))
        guard let bytes = try await sealed.open(row.bytes("content"), named: name) else {
            throw Problem.conflict(
                "the file of \(entry.name) is damaged, or is sealed with a key that this cluster lacks; add it again",
                cause: .init(.unreadable, .catalogueEntry))
        }
        // A plain tar is often valid UTF-8, but it has NULs.
        if !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) {
            entry.file = Upload(text: text, fileName: entry.fileName, entry: main)
        } else {
            entry.file = Upload(bytes: bytes, fileName: entry.fileName, entry: main)
        }
        return entry
    }

    private func removeEntry(_ call: Call) async throws -> NoContent {
        call.audit(subject: call[entryInPath])
        let (condition, missing) = try addressedEntry(call)
        try await write(for: call) { sql in
            guard try sql.finds("DELETE FROM catalogue WHERE \(sql: condition) RETURNING name") else { throw missing }
        }
        return NoContent()
    }

    private func addressedEntry(_ call: Call) throws -> (condition: Statement, missing: Problem) {
        let (organisation, name) = (try call.organisation(requiring: .operator), call[entryInPath])
        return (
            "organisation = \(organisation) AND name = \(name)",
            .missing(.catalogueEntry, name, "the catalogue of \(organisation) has no entry \(name)")
        )
    }

    private func summary(in row: Row) throws -> CatalogueEntry {
        try JSONDecoder().decode(CatalogueEntry.self, from: Data(row.text("summary").utf8))
    }
}

extension Transaction {
    fileprivate func store(_ new: CheckedEntry) throws {
        let (organisation, name) = (new.summary.organisation, new.summary.name)
        try requireOrganisation(organisation)
        let existed = try finds(
            "DELETE FROM catalogue WHERE organisation = \(organisation) AND name = \(name) RETURNING name")
        if existed, !new.replaces {
            throw Problem.taken(
                .catalogueEntry, name, field: "name",
                "the catalogue of \(organisation) has \(name) already; choose another name, or ask to replace it")
        }
        guard try integer("SELECT COUNT(*) FROM catalogue WHERE organisation = \(organisation)") < maximumEntries else {
            throw Problem.conflict(
                "the catalogue of \(organisation) has \(maximumEntries) entries; remove one first",
                cause: .init(.limitReached, .catalogueEntry, organisation: organisation, limit: Int(maximumEntries)))
        }
        if isShared { try requireRoom(for: Int64(new.content.count), of: organisation) }
        let summary = String(decoding: try JSONEncoder().encode(new.summary), as: UTF8.self)
        try run("INSERT INTO catalogue VALUES (\(organisation), \(name), \(summary), \(new.entry), \(new.content))")
    }

    private func requireRoom(for bytes: Int64, of organisation: String) throws {
        let held: Statement =
            "SELECT COALESCE(SUM(LENGTH(content) + LENGTH(summary)), 0) FROM catalogue WHERE organisation"
        let limit = max(0, mostSharedCatalogueBytes - (try integer("\(sql: held) <> \(organisation)"))) / 2
        guard try integer("\(sql: held) = \(organisation)") + bytes > limit else { return }
        throw Problem.conflict(
            "the catalogue of \(organisation) may have \(limit >> 20) MiB, because the store keeps it; remove an entry first",
            cause: .init(.limitReached, .catalogueEntry, organisation: organisation, limit: Int(limit)))
    }
}
