import LaunchModel

/// The addresses of a forge's pages. They follow from its API's address, so an answer of the forge cannot choose a link.
extension GitSource.Forge {
    /// The start of a commit's address, which its id completes.
    var commitLinkPrefix: String? { repositoryLink.map { $0 + (kind == .gitlab ? "/-/commit/" : "/commit/") } }

    func link(toPull number: Int) -> String? {
        let folder: String = kind == .gitlab ? "-/merge_requests" : kind == .github ? "pull" : "pulls"
        return repositoryLink.map { "\($0)/\(folder)/\(number)" }
    }

    private var repositoryLink: String? {
        guard kind != .plain else { return nil }
        if let ending = ["/api/v1", "/api/v3", "/api/v4"].first(where: api.hasSuffix) {
            return "\(api.dropLast(ending.count))/\(repository)"
        }
        // GitHub's own API has a host of its own.
        let start = "https://api."
        return api.hasPrefix(start) ? "https://\(api.dropFirst(start.count))/\(repository)" : nil
    }
}
