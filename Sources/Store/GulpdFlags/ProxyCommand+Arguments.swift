extension ProxyCommand {
    /// Finds `gateway` or `grpc-proxy` in gulpd's arguments. Flags may stand before it, and between it and `start`.
    /// - Returns: the command and its arguments, with the verb in front of all flags; nil if there is no such command.
    public static func find(in arguments: [String]) -> (kind: Kind, arguments: [String])? {
        var rest = arguments[...]
        var flags = takeFlags(from: &rest)
        guard let kind = rest.popFirst().flatMap(Kind.init) else { return nil }
        flags += takeFlags(from: &rest)
        return (kind, Array(rest.prefix(1)) + flags + Array(rest.dropFirst()))
    }

    /// Takes the leading flags with their values, so that `--name gateway` names no command.
    private static func takeFlags(from rest: inout ArraySlice<String>) -> [String] {
        var taken: [String] = []
        while let word = rest.first, word.hasPrefix("-"), word != "-", word != "--" {
            let count = takesNextWord(word) ? 2 : 1
            taken += rest.prefix(count)
            rest = rest.dropFirst(count)
        }
        return taken
    }

    private static func takesNextWord(_ word: String) -> Bool {
        let name = String(word.drop { $0 == "-" })
        guard !name.contains("="), name != "help", name != "h" else { return false }
        let flag = Flag.named(name) ?? (Kind.grpcProxy.flags + Kind.gateway.flags).first { $0.name == name }
        return flag?.kind != .boolean && flag?.kind != .ignored
    }
}
