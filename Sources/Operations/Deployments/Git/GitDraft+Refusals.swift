import LaunchModel
import Operations
import Refusals

/// Turns the fault of the look before a change into a refusal.
extension GitDraft {
    /// The parts of a path that come before a branch on the pages of GitLab, Gitea and GitHub.
    private static let pageMarks: [[String]] = [["-", "tree"], ["-", "blob"], ["src", "branch"], ["tree"], ["blob"]]

    func refusal(for fault: GitFault) -> OperationError {
        if fault.kind == .denied || fault.kind == .other, let words = wordsForPage {
            return OperationError.field(
                "url", "this is a page for browsers, and git cannot read it; use the clone URL: \(words)")
        }
        switch fault.kind {
        case .denied:
            if url.scheme == .ssh { return OperationError.field("token", fault.text) }
            if login.token == nil {
                return OperationError.field("token", "\(fault.text); --token-file PATH gives the token")
            }
            // A forge answers alike for a missing repository and for one that it hides.
            return OperationError.field("token", "either the URL or the token is wrong: \(fault.text)")
        case .noRef: return OperationError.field(source.tags == nil ? "branch" : "tags", fault.text)
        case .busy:
            let cause = RefusalCause(.unavailable, .repository, source.assembly)
            return OperationError(.refused, fault.text, cause: cause)
        case .hostKey, .unreachable, .tooLarge, .incomplete, .other: return OperationError.field("url", fault.text)
        }
    }

    /// The clone URL with its flags, if the URL looks like a forge's page of a branch, a folder or a file.
    private var wordsForPage: String? {
        guard url.scheme != .ssh else { return nil }
        let parts: [String] = url.path.split(separator: "/").map { String($0) }
        // The owner and the repository come first.
        for start in parts.indices.dropFirst(2) {
            let rest: [String] = Array(parts.dropFirst(start))
            guard let mark = Self.pageMarks.first(where: { rest.starts(with: $0) }),
                let branch = rest.dropFirst(mark.count).first
            else { continue }
            var folders: [String] = Array(rest.dropFirst(mark.count + 1))
            if mark.last == "blob" { folders = Array(folders.dropLast()) }
            let repository: String = parts.prefix(start).joined(separator: "/")
            let words = "\(url.origin)/\(repository).git --branch \(branch)"
            if folders.isEmpty { return words }
            return words + " --folder " + folders.joined(separator: "/")
        }
        return nil
    }
}
