/// The files around a template: a folder, or the content of an archive.
///
/// Paths lead from the package's root and have no `.` or `..`, except at the start of a path that leaves the root.
public struct TemplateFiles {
    /// The bytes of a file; nil if it is not there. The text of an error is shown to the user.
    public var read: (_ path: String) throws -> [UInt8]?
    /// Whether a file or a folder is there.
    public var exists: (_ path: String) -> Bool
    /// The names within a folder. The root is the empty path.
    public var list: (_ folder: String) -> [String]

    public init(
        read: @escaping (String) throws -> [UInt8]?, exists: @escaping (String) -> Bool,
        list: @escaping (String) -> [String]
    ) {
        (self.read, self.exists, self.list) = (read, exists, list)
    }

    /// Files in memory, by their paths.
    public init(_ files: [String: [UInt8]]) {
        var folders: [String: Set<String>] = [:]
        for path in files.keys {
            var parts = path.split(separator: "/")
            while let name = parts.popLast(),
                folders[parts.joined(separator: "/"), default: []].insert(String(name)).inserted
            {}
        }
        self.init(
            read: { files[$0] }, exists: { files[$0] != nil || folders[$0] != nil }, list: { Array(folders[$0] ?? []) })
    }

    /// The path that `written` means in the file at `origin`. A leading `/` is the root, and `\` counts as `/`.
    public static func path(_ written: String, from origin: String) -> String {
        let written = written.trimmingPrefix("file://")
        var parts = written.hasPrefix("/") ? [] : Array(origin.split(separator: "/").dropLast())
        for part in written.split(whereSeparator: { $0 == "/" || $0 == "\\" }) where part != "." {
            if part == "..", let last = parts.last, last != ".." { parts.removeLast() } else { parts.append(part) }
        }
        return parts.joined(separator: "/")
    }

    static func isRemote(_ written: String) -> Bool {
        !written.hasPrefix("file://") && written.drop { $0.isLetter || $0.isNumber || $0 == "+" }.hasPrefix("://")
    }

    /// The path at which a package holds its copy of a URL: `.imports/HOST/PATH`; nil if the text is no such URL.
    public static func mirror(of url: String) -> String? {
        guard isRemote(url) else { return nil }
        let rest = path(String(url.drop { $0 != ":" }.dropFirst(3)), from: "")
        return rest.isEmpty || rest.split(separator: "/").first == ".." ? nil : ".imports/\(rest)"
    }

    /// Looks beside the file that names it, and then from the root, as the authors of many CSARs expect.
    func find(_ written: String, from origin: String) -> String? {
        [Self.path(written, from: origin), Self.path(written, from: "")].first { !$0.isEmpty && exists($0) }
    }

    /// Says that a file is not there, and names a similar one.
    func absence(of written: String, from origin: String, report: Report) -> String {
        var parts = Self.path(written, from: origin).split(separator: "/")
        let name = String(parts.popLast() ?? "")
        let near = report.nearest(to: name, among: list(parts.joined(separator: "/")).filter { $0 != name })
        return
            "there is no file \(written.abridged); \(near.map { "did you mean \($0)?" } ?? "add it, or correct the path")"
    }

    /// The bytes of a file, or an error at the element that asks for it.
    func bytes(of path: String, for element: Element, report: Report) -> [UInt8]? {
        do {
            if let bytes = try read(path) { return bytes }
            report.error(element, absence(of: path, from: "", report: report))
        } catch {
            report.error(element, "\(path) cannot be read: \(error)")
        }
        return nil
    }
}
