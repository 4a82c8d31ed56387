internal import CPostgres
import Foundation

/// The place of a database: the path of a SQLite file, or a PostgreSQL URL.
public struct Location: Sendable, CustomStringConvertible {
    let text: String
    /// Whether this is a SQLite file.
    public let isFile: Bool
    /// The path, or the URL without user, password and parameters.
    public let description: String

    /// Parses a location. The errors do not quote it, because it may hold a password.
    public init(_ text: String) throws {
        self.text = text
        guard let scheme = ["postgres://", "postgresql://"].first(where: text.hasPrefix) else {
            guard !text.isEmpty, !text.contains(":/"), !text.contains("password=") else {
                throw SQLError.unusable("give the path of a SQLite file, or postgres://USER:PASSWORD@HOST/NAME")
            }
            (isFile, description) = (true, URL(fileURLWithPath: text).path)
            return
        }
        // After a bare @ or / libpq takes a part of the password for the host, and would quote it in its errors.
        let parts = text.dropFirst(scheme.count).split(separator: "@", omittingEmptySubsequences: false)
        let isClear = parts.count == 1 || parts.count == 2 && !parts[0].contains { "/?".contains($0) }
        guard isClear, let address = parts.last, let options = PQconninfoParse(text, nil) else {
            throw SQLError.unusable(
                "the URL is not valid: write postgres://USER:PASSWORD@HOST:PORT/NAME, use only libpq's parameters, "
                    + "and write @ / ? % in a password as %40 %2F %3F %25")
        }
        PQconninfoFree(options)
        (isFile, description) = (false, scheme + address.prefix { $0 != "?" })
    }
}
