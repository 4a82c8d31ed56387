import EtcdClient
import StoreFlags

/// megam's names for etcdctl's flags. `megam login` has `--cacert` and `--key` for the gateway, so the store's files
/// get a prefix.
enum StoreFlagSpelling: StoreFlagNames {
    private static let prefixed: [EtcdAccess.Flag] = [.cacert, .cert, .key]

    static func name(of flag: EtcdAccess.Flag) -> String { (prefixed.contains(flag) ? "store-" : "") + flag.rawValue }

    /// Lets every command but `login` take etcdctl's names too, by adding the prefix.
    static func addingPrefixes(to arguments: [String]) -> [String] {
        let head = arguments.prefix { $0 != "--" }
        let spelled = head.map { word in
            let isPlain = prefixed.contains { word == "--\($0.rawValue)" || word.hasPrefix("--\($0.rawValue)=") }
            return isPlain ? "--store-" + word.dropFirst(2) : word
        }
        // Look for the command's name in both spellings. `--key` of `login` takes no value, but as `--store-key` it would
        // consume the word `login`.
        let commands = [Array(head), spelled].map { Megam.words(in: $0).first }
        return commands.contains(LoginCommand.configuration.commandName)
            ? arguments : spelled + arguments[head.endIndex...]
    }
}
