/// The keys that each identity of a secure cluster reaches. docs/store/logins.md has the same table.
///
/// `LaunchModel` and `Trust` define these keys. Members apply the table to the log, so it may change only with a new
/// protocol version.
enum PlatformRights {
    /// The engine and the gateway retire nodes, for which they write the keys of self-repair.
    static let engine = rights(
        read: common + [prefix(machines)], write: outsideTrust + [prefix("/megam/"), prefix("/app/")])

    static let gateway = rights(
        read: common + [prefix(machines)], write: outsideTrust + [prefix("/megam/"), prefix("/app/"), prefix("/camp/")])

    static let analytics = rights(read: common + [prefix("/megam/")], write: [prefix("/megam/analytics/")])

    static func component(of assembly: AuthName) -> Rights {
        rights(read: [revisionProbe, prefix("/app/\(assembly)/")], write: ownKeys(of: assembly))
    }

    /// ``WorkerRules`` adds what is not a range of keys.
    /// - Parameters:
    ///   - running: the assemblies with an assignment on the node.
    ///   - trying: the assemblies with a preflight on the node.
    ///   - isDoor: the machine was admitted with the label `door=true`.
    static func worker(_ node: AuthName, running: [AuthName], trying: [AuthName], isDoor: Bool) -> Rights {
        let own = "/megam/agents/\(node)/"
        // Bundles are copied between agents, so each reads the addresses of the others.
        var read = common + [prefix(own), prefix("/megam/nodes/"), key(cluster), key("/gulp/retired/\(node)")]
        read.append(prefix("/megam/names/"))
        var write = [key("/megam/nodes/\(node)"), key(own + "alive"), key(own + "refusal")]
        // The machine reports its progress there while an open cluster becomes secure.
        write.append(key("/gulp/trust/public/securing/machines/\(node)"))
        write += ["reports", "kept", "volumes"].map { prefix("/megam/\($0)/\(node)/") }
        if isDoor {
            read.append(prefix("/megam/routes/"))
            write.append(key("/megam/doors/\(node)"))
        }
        for assembly in running {
            read.append(prefix("/app/\(assembly)/"))
            read.append(prefix("/megam/assemblies/\(assembly)/events/"))
            write += ownKeys(of: assembly)
        }
        for assembly in running + trying {
            read.append(prefix("/app/\(assembly)/secrets/"))
            read.append(prefix("/megam/secrets/\(assembly)/"))
            read.append(key("/megam/assemblies/\(assembly)/organisation"))
        }
        var rights = rights(read: read, write: write)
        // The agent deletes an order when it has carried it out.
        let orders = [prefix(own + "deletions/"), key(own + "adoption")]
        rights.removable = KeyRangeSet(orders.map { KeyRange(key: $0.key, rangeEnd: $0.end) })
        return rights
    }

    static let cluster = "/megam/cluster"
    static let machines = "/gulp/trust/machines/"

    private typealias Keys = (key: [UInt8], end: [UInt8])

    /// Proxies and gulpd read these two keys for the header of the answer. Nobody stores a value there.
    private static let revisionProbe = key("\0")
    private static let common = [revisionProbe, key("/gulp/"), prefix("/gulp/trust/public/")]
    private static let outsideTrust = [range("/gulp/", "/gulp/trust/"), range("/gulp/trust0", "/gulp0")]

    /// An assembly's prefix without the engine's bindings and the secrets.
    private static func ownKeys(of assembly: AuthName) -> [Keys] {
        let base = "/app/\(assembly)"
        return [
            range(base + "/", base + "/bindings/"), range(base + "/bindings0", base + "/secrets/"),
            range(base + "/secrets0", base + "0"),
        ]
    }

    private static func key(_ key: String) -> Keys { (Array(key.utf8), []) }
    private static func range(_ first: String, _ end: String) -> Keys { (Array(first.utf8), Array(end.utf8)) }

    /// - Parameter text: it ends with a slash, which "0" follows in ASCII.
    private static func prefix(_ text: String) -> Keys {
        (Array(text.utf8), text.utf8.dropLast() + [UInt8(ascii: "0")])
    }

    /// Keys that may be written may also be read.
    private static func rights(read: [Keys], write: [Keys]) -> Rights {
        let reading = read.map { Permission(.read, key: $0.key, rangeEnd: $0.end) }
        let writing = write.map { Permission(.readWrite, key: $0.key, rangeEnd: $0.end) }
        return Rights(isRoot: false, reading + writing)
    }
}
