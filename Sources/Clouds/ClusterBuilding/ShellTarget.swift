import ClusterPlanning

/// A machine of a cluster, and how SSH reaches it.
package struct ShellTarget: Sendable {
    var machine: String
    var address: String
    /// Empty: the machine must have the key that it had at the first connection.
    package internal(set) var hostKeys: [String]
    /// The public address of a voter that passes the connection on.
    var relay: String?
    /// The user's own host, which comes before all others.
    var jump: String?
    /// Nil for a person's own server. Their SSH configuration then reaches ``address``, and knows its host key.
    var clientKey: ShellKeys.Pair?

    /// Commands run only if the server has this mark. It may have been given to another cluster since the record was written.
    var mark: String?

    var isServer: Bool { clientKey == nil }

    /// Whether SSH checks the machine's host key against one that was known before.
    package var isVerified: Bool { isServer || !hostKeys.isEmpty }

    /// - Parameter destination: as ``Server/destination``.
    init(server name: String, at destination: String, jump: String?) {
        machine = name
        address = destination
        hostKeys = []
        self.jump = jump
    }

    /// Aims at the first machine.
    package init(_ entry: ClusterEntry) {
        guard let keys = entry.keys else {
            self.init(server: entry.machine, at: entry.servers?.first?.destination ?? "", jump: entry.jump)
            mark = entry.serverMark
            return
        }
        self.init(server: entry.machine, at: entry.innerAddress ?? entry.host, jump: entry.jump)
        hostKeys = keys.trustedHosts
        relay = entry.innerAddress == nil ? nil : entry.host
        clientKey = keys.client
    }

    init(_ known: KnownMachine, in entry: ClusterEntry) {
        self.init(entry)
        machine = known.name
        address = known.address
        hostKeys = [known.hostKey.flatMap(SecureShell.publicKey)].compactMap(\.self)
        relay = entry.host
    }

    /// Whether a text has the form `[USER@]HOST[:PORT]`, and no sign that a shell or ssh would read.
    package static func isJump(_ text: String) -> Bool { isWord(text, with: "._-@:[]") }

    static func isWord(_ text: String, with signs: String) -> Bool {
        (1...200).contains(text.utf8.count) && text.first != "-"
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || signs.contains($0)) }
    }
}
