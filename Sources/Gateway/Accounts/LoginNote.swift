import AccountModel
import LaunchModel

/// The origin of a link or a session.
///
/// It is stored as JSON in the column of a key's name, which release 0.4 ignores for these. So it needs no migration.
struct LoginNote: Record {
    /// Nil for a credential of release 0.4, and for a link of an admin.
    var way: LoginMethod?
    /// Set if a session has approved this link for a terminal: that session's end, in milliseconds since 1970.
    var approverEndsAt: Int64?
    var address: String?
    var client: String?
}

extension Record {
    /// The value for a column of text.
    var columnText: String { String(decoding: json, as: UTF8.self) }
}

extension Row {
    /// Reads a column that has ``Record/columnText``.
    func record<Stored: Record>(_ type: Stored.Type, in column: String) throws -> Stored {
        let bytes = Array(try text(column).utf8)
        guard let value = try? Stored(json: bytes) else { throw SQLError.failed("the column \(column) is damaged") }
        return value
    }

    /// A credential without a note gets no exemption.
    func loginNote() throws -> LoginNote {
        if isNull("key_name") { return LoginNote() }
        return (try? record(LoginNote.self, in: "key_name")) ?? LoginNote()
    }
}

extension Transaction {
    func attach(_ note: LoginNote, to digest: String) throws {
        try run("UPDATE credentials SET key_name = \(note.columnText) WHERE digest = \(digest)")
    }
}
