import CGuard
import Glibc

/// A child's view of the machine: a mount namespace in which some directories are empty, and other users' processes are
/// invisible. The guard itself stays outside. All paths are absolute.
public struct MountNamespace: Hashable, Sendable {
    /// The directories that look empty. Without any, other processes stay visible too.
    public var hidden: [String]
    /// The files and directories that stay at their paths. A directory above them that is closed to the child is hidden
    /// too, so that the child can pass.
    public var shown: [String]
    /// The files that replace /etc/passwd and /etc/group.
    public var passwd: String?
    public var group: String?
    /// The file that replaces /etc/hosts.
    public var hosts: String?

    public init(hidden: [String], shown: [String], passwd: String? = nil, group: String? = nil) {
        self.hidden = hidden
        self.shown = shown
        self.passwd = passwd
        self.group = group
    }

    /// Whether this process may make mount namespaces, which root in a container often may not.
    public static var isPossible: Bool { cguard_can_enclose() == 1 }

    func add(to record: inout RunRecord) {
        record.add("enclosure", "")
        for path in hidden { record.add("hidden", path) }
        for path in shown { record.add("shown", path) }
        if let passwd { record.add("passwd", passwd) }
        if let group { record.add("group", group) }
        if let hosts { record.add("hosts", hosts) }
    }

    init?(_ record: RunRecord) {
        guard record.first("enclosure") != nil else { return nil }
        self.init(
            hidden: record.all("hidden"), shown: record.all("shown"), passwd: record.first("passwd"),
            group: record.first("group"))
        hosts = record.first("hosts")
    }

    /// Calls `body` with the form that the child needs after the fork.
    func withCForm<Value>(_ body: (UnsafePointer<cguard_enclosure>) -> Value) -> Value {
        // A link may be inside a directory that is hidden before it. Sorted, a directory comes before its content.
        let real = Set(hidden.compactMap(Self.resolved)).subtracting(["/"]).sorted()
        let files = [passwd, group, hosts].map { $0.flatMap { strdup($0) } }
        defer { for file in files { free(file) } }
        return withCStrings(real) { hidden in
            withCStrings(shown) { shown in
                let form = cguard_enclosure(
                    hidden: hidden, shown: shown, passwd: files[0], group: files[1], hosts: files[2])
                return withUnsafePointer(to: form, body)
            }
        }
    }

    private static func resolved(_ path: String) -> String? {
        guard let real = realpath(path, nil) else { return nil }
        defer { free(real) }
        return String(cString: real)
    }
}
