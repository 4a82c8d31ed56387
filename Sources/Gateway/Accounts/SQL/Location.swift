internal import CPostgres
import Foundation

/// The place of a database: the path of a SQLite file, or a PostgreSQL URL or connection string.
public struct Location: Sendable, CustomStringConvertible {
    /// One of the PostgreSQL servers of a location. An empty text stands for libpq's default.
    struct Server: Equatable {
        let host: String
        let address: String
        let port: String
    }

    let text: String
    /// The servers in their order, if there are several.
    private(set) var servers: [Server] = []
    /// Whether this is a SQLite file.
    public let isFile: Bool
    /// The path, or the hosts and the database's name without user, password and other parameters.
    public let description: String

    /// Parses a location. The errors do not quote it, because it may hold a password.
    public init(_ text: String) throws {
        self.text = text
        // Only the text of a server goes to libpq, so that a gateway on SQLite never loads that library.
        var settings: [String: String]?
        if let scheme = ["postgres://", "postgresql://"].first(where: text.hasPrefix) {
            settings = Self.settings(in: text)
            // After a bare @ or / libpq takes a part of the password for the host, and would quote it in its errors.
            let parts = text.dropFirst(scheme.count).split(separator: "@", omittingEmptySubsequences: false)
            let isClear = parts.count == 1 || parts.count == 2 && !parts[0].contains { "/?".contains($0) }
            guard isClear, let address = parts.last, settings != nil else {
                throw SQLError.unusable(
                    "the URL is not valid: write postgres://USER:PASSWORD@HOST:PORT/NAME, use only libpq's parameters, "
                        + "and write @ / ? % in a password as %40 %2F %3F %25")
            }
            isFile = false
            description = scheme + address.prefix { $0 != "?" }
        } else if Self.isConnectionString(text) {
            settings = Self.settings(in: text)
            isFile = false
            description = try Self.describe(connectionString: text, settings)
        } else {
            guard !text.isEmpty, !text.contains(":/"), !text.contains("password=") else {
                throw SQLError.unusable("give the path of a SQLite file, or postgres://USER:PASSWORD@HOST/NAME")
            }
            isFile = true
            description = URL(fileURLWithPath: text).path
        }
        if !isFile { servers = Self.servers(in: settings ?? [:]) }
    }

    /// Whether the text begins with `KEYWORD=`. The keywords of .NET and ODBC count too, so that no file gets their name.
    private static func isConnectionString(_ text: String) -> Bool {
        guard let sign = text.firstIndex(of: "=") else { return false }
        let word = text[..<sign].trimmingCharacters(in: .whitespacesAndNewlines).lowercased()
        if word.contains("/") { return false }
        return settings(in: "\(word)=x") != nil || ["server", "database", "driver"].contains(word)
            || text.count(where: { $0 == "=" }) > 1
    }

    private static func describe(connectionString text: String, _ settings: [String: String]?) throws -> String {
        // Release 0.2 took such a text for a path, so the accounts may be in that file.
        guard !FileManager.default.fileExists(atPath: text) else {
            throw SQLError.unusable(
                "this is a PostgreSQL connection string, but also the name of a file here; "
                    + "write ./ before it to use that SQLite file, or rename the file to use PostgreSQL")
        }
        guard let settings, !["host", "hostaddr", "port"].contains(where: { settings[$0]?.contains(";") == true })
        else {
            throw SQLError.unusable(
                "the connection string is not valid: write host=HOST dbname=NAME user=USER with spaces between, use only "
                    + "libpq's keywords, and put a value with spaces in 'single quotes'; write ./ before a file's name")
        }
        let shown = ["service", "host", "hostaddr", "port", "dbname"].compactMap { name in
            settings[name].map { "\(name)=\($0)" }
        }
        return shown.isEmpty ? "of libpq's defaults" : shown.joined(separator: " ")
    }

    /// Returns the settings that the text states; nil if libpq cannot read it.
    private static func settings(in text: String) -> [String: String]? {
        guard let options = PQconninfoParse(text, nil) else { return nil }
        defer { PQconninfoFree(options) }
        var settings: [String: String] = [:]
        var option = options
        while let keyword = option.pointee.keyword {
            settings[String(cString: keyword)] = option.pointee.val.map { String(cString: $0) }
            option += 1
        }
        return settings
    }

    private static func servers(in settings: [String: String]) -> [Server] {
        func list(_ name: String) -> [String] {
            settings[name]?.split(separator: ",", omittingEmptySubsequences: false).map(String.init) ?? []
        }
        let hosts = list("host")
        let addresses = list("hostaddr")
        let count = max(hosts.count, addresses.count)
        let ports = list("port").count == 1 ? Array(repeating: settings["port"] ?? "", count: count) : list("port")
        // Lists of different lengths are left to libpq, which reports them.
        guard count > 1, [hosts, addresses, ports].allSatisfy({ $0.isEmpty || $0.count == count }) else { return [] }
        return (0..<count).map { index in
            Server(
                host: hosts.isEmpty ? "" : hosts[index], address: addresses.isEmpty ? "" : addresses[index],
                port: ports.isEmpty ? "" : ports[index])
        }
    }
}
