import EmbeddedFiles
import Foundation
import REST

/// The routes that serve the web UI's files.
public enum Page {
    /// The directory to serve has no page.
    public struct Missing: Error, CustomStringConvertible {
        public let description: String
    }

    private static let mediaTypes = [
        "html": "text/html", "css": "text/css", "js": "text/javascript", "svg": "image/svg+xml",
        "md": "text/markdown",
    ]

    /// Trusted types make the browser refuse every call that would parse text as markup.
    private static let headers = [
        "cache-control": "no-cache",
        "content-security-policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
            + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
            + "require-trusted-types-for 'script'; trusted-types 'none'",
    ]

    /// Returns the routes of the files inside the program, or of those in `directory`.
    ///
    /// The directory is listed now, and a file is read at each request. The manual always comes from the program.
    public static func routes(directory: String?) throws -> [Route] {
        let manual = builtIn(EmbeddedFile.manual)
        guard let directory else { return builtIn(EmbeddedFile.page) + manual }
        guard FileManager.default.isReadableFile(atPath: "\(directory)/index.html") else {
            throw Missing(
                description: "--page-dir: \(directory) has no index.html; name a copy of Sources/WebUI/Files")
        }
        let paths = try FileManager.default.subpathsOfDirectory(atPath: directory).filter { !$0.hasSuffix(".md") }
        let files = paths.compactMap { path in
            route(path) {
                guard let data = FileManager.default.contents(atPath: "\(directory)/\(path)") else {
                    throw Problem.notFound("\(path) cannot be read from --page-dir")
                }
                return Array(data)
            }
        }
        return files + manual
    }

    private static func builtIn(_ files: [EmbeddedFile]) -> [Route] {
        files.compactMap { file in route(file.path) { Array(file.text.utf8) } }
    }

    private static func route(_ path: String, read: @escaping @Sendable () throws -> [UInt8]) -> Route? {
        guard let type = path.split(separator: ".").last.flatMap({ mediaTypes[String($0)] }) else { return nil }
        let address = path == "index.html" ? "/" : "/\(path)"
        return Route.raw(.get, address, "A file of the page.", access: .anyone, produces: [type]) { _ in
            Reply(contentType: "\(type); charset=utf-8", headers: headers, bytes: try read())
        }.hidden()
    }
}
