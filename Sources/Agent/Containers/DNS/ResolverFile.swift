import LocalNode

/// The name servers and search domains of a resolv.conf that a container on a bridge can use.
package struct ResolverFile: Equatable {
    package var servers: [String] = []
    var domains: [String] = []

    init(_ bytes: [UInt8]) {
        for line in String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline) {
            let words = line.prefix { $0 != "#" && $0 != ";" }.split(whereSeparator: \.isWhitespace).map(String.init)
            if words.first == "search" { domains = words.dropFirst().filter { $0 != "." } }
            // The container has a loopback of its own, and the bridge carries only IPv4.
            guard words.count > 1, words[0] == "nameserver", !words[1].hasPrefix("127."), !words[1].contains(":") else {
                continue
            }
            servers.append(words[1])
        }
    }

    /// Behind systemd's resolver on loopback, the second file has the real servers.
    package static func ofNode() -> ResolverFile {
        let files = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"].map {
            ResolverFile((try? readSmallFile($0)) ?? [])
        }
        return files.first { !$0.servers.isEmpty } ?? ResolverFile([])
    }
}
