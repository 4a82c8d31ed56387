/// A command for HAProxy's socket.
package struct Command: Hashable, Sendable {
    package let text: String
    /// The answer contains one of these words if the command has succeeded. If the list is empty, an empty answer means
    /// success.
    let signs: [String]

    init(_ text: String, signs: String...) {
        self.text = text
        self.signs = signs
    }

    package func hasSucceeded(_ answer: String) -> Bool {
        signs.isEmpty ? answer.allSatisfy(\.isWhitespace) : signs.contains { answer.contains($0) }
    }

    /// Returns the commands that make HAProxy show a certificate. A cut-off attempt may have left its name behind.
    package static func installing(_ path: String, pem: String, for host: String) -> [Command] {
        [Command("new ssl cert \(path)", signs: "New empty", "already exists")] + replacing(path, pem: pem) + [
            Command("add ssl crt-list \(Layout.certificateList) <<\n\(path) \(host)\n", signs: "Success!", "already")
        ]
    }

    fileprivate static func replacing(_ path: String, pem: String) -> [Command] {
        [
            Command("set ssl cert \(path) <<\n\(pem)", signs: "Transaction created", "Transaction updated"),
            Command("commit ssl cert \(path)", signs: "Success!"),
        ]
    }

    /// Returns the commands that clear a refused certificate away. An open transaction would block all others.
    package static func abandoning(_ path: String) -> [Command] {
        [Command("abort ssl cert \(path)"), Command("del ssl cert \(path)")]
    }

    /// HAProxy refuses this while the server has connections.
    package static func deleting(server: String) -> Command {
        Command("del server \(server)", signs: "Server deleted", "No such server")
    }
}

/// Works out the commands that lead from one layout to the next.
extension Layout {
    package func needsReload(after old: Layout) -> Bool {
        slotCount != old.slotCount || tcpPorts != old.tcpPorts || thumbprint != old.thumbprint
            || page?.gateways != old.page?.gateways || page?.allowFrom != old.page?.allowFrom
            || rules != old.rules || tcpRanges != old.tcpRanges || proxies != old.proxies || sixPorts != old.sixPorts
    }

    /// Returns the servers that `other` lacks, as `BACKEND/SERVER`.
    package func servers(missingIn other: Layout) -> [String] {
        differences(to: other).map(\.name)
    }

    /// Returns the commands that end the connections to the primaries that `next` lacks. They suit any worker, also an old one.
    package func commands(endingPrimariesBefore next: Layout) -> [Command] {
        differences(to: next).filter { backend, name, _ in
            let own = String(name.dropFirst(backend.count + 1))
            return servers[backend]?[own]?.isExclusive == true && !next.servers.values.contains { $0[own] != nil }
        }.map { Command("shutdown sessions server \($0.name)") }
    }

    /// Returns the commands that bring a process with the old layout as close to this one as its backends allow.
    ///
    /// Servers come before their routes and go after them, so no request finds a backend empty that should not be. The
    /// caller installs certificates beforehand, because HAProxy may refuse one.
    package func commands(after old: Layout) -> [Command] {
        var known = Set((0..<old.slotCount).map { "h\($0)" } + old.tcpPorts.map { "t\($0)" } + [Self.redirect])
        known.formUnion(Array((old.rules ?? [:]).keys) + [Self.unknown])
        var commands: [Command] = []
        if let page, let former = old.page {
            known.insert(PageLayout.backend)
            if page.certificate != former.certificate {
                commands += Command.replacing(PageLayout.certificatePath, pem: page.certificate)
            }
        }
        for (backend, name, address) in differences(to: old) where known.contains(backend) {
            // A server that was dropped stays, disabled, while it has connections.
            let server = "\(name) \(address)\(rules?[backend]?.serverOptions ?? "")"
            commands.append(Command("add server \(server)", signs: "New server registered", "Already exists"))
            commands.append(Command("enable server \(name)"))
        }
        for (map, before, after) in [(Self.httpsMap, old.https, https), (Self.httpMap, old.http, http)] {
            let changed = after.filter { before[$0] != $1 }.sorted(by: <)
            // Until the reload brings a route's rules, no other route may get its requests, and no guard may be missing.
            let waiting = changed.filter { key, backend in
                guard !known.contains(backend), let own = rules?[backend] else { return false }
                return before[key].map { $0 != Self.redirect && own.addsGuard(to: old.rules?[$0]) } ?? true
            }
            let ready = changed.filter { known.contains($0.value) }
            // The longest paths come first, so that a guarded one is never served by the route above it.
            let guarded = ready.filter { rules?[$0.value] != nil }.reversed()
            let plain = ready.filter { rules?[$0.value] == nil }
            for (key, backend) in waiting.map({ (key: $0.key, value: Self.pending) }) + guarded + plain {
                commands.append(Command("\(before[key] == nil ? "add" : "set") map \(map) \(key) \(backend)"))
            }
            commands += before.keys.filter { after[$0] == nil }.sorted().map { Command("del map \(map) \($0)") }
        }
        // A backend whose rules have changed serves on until the reload, with the servers that are still wanted.
        let wanted = serverNames
        for (backend, name, _) in old.differences(to: self) {
            let isReplaced = old.rules?[backend] != nil && rules?[backend] == nil
            if isReplaced, wanted.contains(String(name.dropFirst(backend.count + 1))) { continue }
            commands.append(Command("disable server \(name)"))
        }
        for path in old.certificates.filter({ certificates[$0] != $1 }).values.sorted() {
            commands.append(Command("del ssl crt-list \(Self.certificateList) \(path)", signs: "deleted"))
            commands.append(Command("del ssl cert \(path)", signs: "deleted"))
        }
        return commands
    }

    /// The names of the servers that get HTTP requests.
    var serverNames: Set<String> { Set(servers.filter { !$0.key.hasPrefix("t") }.values.flatMap(\.keys)) }

    private func differences(to other: Layout) -> [(backend: String, name: String, address: String)] {
        var found: [(backend: String, name: String, address: String)] = []
        for (backend, own) in servers {
            for (name, server) in own where other.servers[backend]?[name] == nil {
                found.append((backend, "\(backend)/\(name)", server.address))
            }
        }
        return found.sorted { $0.name < $1.name }
    }
}
