import Foundation
import LaunchModel

/// The git repository that a project's folder belongs to. It reads git's own files, and runs no program.
struct Clone {
    let remotes: [GitURL]
    /// The project's path within the repository; nil for its root.
    let folder: String?

    /// Returns nil outside a clone.
    init?(around project: String) {
        var root = URL(fileURLWithPath: project).standardizedFileURL.resolvingSymlinksInPath()
        var names: [String] = []
        while access(root.path + "/.git", F_OK) != 0 {
            guard root.path != "/", names.count < 100 else { return nil }
            names.insert(root.lastPathComponent, at: 0)
            root.deleteLastPathComponent()
        }
        guard let data = FileManager.default.contents(atPath: root.path + "/.git/config") else { return nil }
        remotes = String(decoding: data, as: UTF8.self).split(whereSeparator: \.isNewline).compactMap(Self.remote)
        folder = names.isEmpty ? nil : names.joined(separator: "/")
    }

    /// A clone by SSH and a source by HTTPS are the same repository.
    func isFollowed(by source: GitSource) -> Bool {
        guard source.removedAt == nil, source.folder ?? "." == folder ?? ".", let url = GitURL(source.url) else {
            return false
        }
        return remotes.contains { $0.host == url.host && $0.repository.lowercased() == url.repository.lowercased() }
    }

    private static func remote(in line: Substring) -> GitURL? {
        let parts = line.split(separator: "=", maxSplits: 1).map { $0.trimmingCharacters(in: .whitespaces) }
        guard parts.count == 2, parts[0] == "url" else { return nil }
        guard parts[1].hasPrefix("http"), var address = URLComponents(string: parts[1]) else { return GitURL(parts[1]) }
        (address.user, address.password) = (nil, nil)
        return address.string.flatMap { GitURL($0) }
    }
}
