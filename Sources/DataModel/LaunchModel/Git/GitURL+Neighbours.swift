/// Finds the other repositories that a commit names, as submodules or as build contexts.
extension GitURL {
    /// Reads a submodule's URL. One that begins with `./` or `../` starts at this repository.
    ///
    /// - Returns: nil for an invalid one, and for one that climbs above the host.
    package func resolving(submodule text: String) -> GitURL? {
        guard text.hasPrefix("./") || text.hasPrefix("../") else { return GitURL(text) }
        var names: [Substring] = path.split(separator: "/")
        for name in text.split(separator: "/") where name != "." {
            if name != ".." {
                names.append(name)
            } else if names.popLast() == nil {
                return nil
            }
        }
        let root: String = path.hasPrefix("/") ? "/" : ""
        return replacing(path: root + names.joined(separator: "/"), isShort: isShort)
    }

    /// Returns the address at which the cluster fetches this repository, and whether the source's login goes there.
    ///
    /// A repository on the source's host is reached as the source is, because the cluster has no other login. Another
    /// port of the same scheme is another service. Elsewhere SSH becomes HTTPS, which needs no key.
    package func reached(from source: GitURL?) -> (url: GitURL, takesLogin: Bool) {
        let relative = String(path.drop { $0 == "/" })
        if let source, source.host == host, scheme != source.scheme || port == nil || port == source.port {
            let staysShort: Bool = source.isShort && (isShort || scheme != .ssh)
            if let url = source.replacing(path: staysShort ? path : relative, isShort: staysShort) {
                return (url, true)
            }
        }
        guard scheme == .ssh, let open = GitURL("https://\(host)/\(relative)") else { return (self, false) }
        return (open, false)
    }

    /// Returns the address of this SSH repository on the forge's web server.
    ///
    /// - Parameter base: the forge's address, if a person has named it.
    package func overHTTPS(at base: String?) -> GitURL? {
        let usual = "https://" + (host == "ssh.github.com" ? "github.com" : host)
        return GitURL("\(base ?? usual)/\(path.drop { $0 == "/" })")
    }

    private func replacing(path: String, isShort: Bool) -> GitURL? {
        GitURL(isShort ? "\(user ?? "git")@\(host):\(path)" : "\(origin)/\(path)")
    }
}
