import Foundation

/// Finds the programs and the data that the Swift tests use.
public enum TestFiles {
    /// The folder of the package.
    public static let root = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent().path

    /// The folder beside the repository with data of other projects. A plain clone has none.
    public static let shared = URL(fileURLWithPath: root).deletingLastPathComponent().path + "/shared"

    /// False if tests must skip that data. Where the folder exists, a file that it lacks is a failure.
    public static let hasShared = FileManager.default.fileExists(atPath: shared)

    /// The path of etcd 3.5.1.
    public static let oldEtcd = variable("ETCD") ?? "\(root)/.venv/bin/etcd"

    /// The path of etcd 3.5.16.
    public static let currentEtcd = variable("CURRENT_ETCD") ?? "\(root)/.venv/etcd/usr/bin/etcd"

    /// False until `make deps-test` has fetched both versions of etcd. A plain `swift test` goes on without them.
    public static let hasEtcd = [oldEtcd, currentEtcd].allSatisfy(FileManager.default.isExecutableFile)

    /// Returns a program of the same build as the tests. A variable of its name, such as GULP_GUARD, names another.
    public static func program(_ name: String) throws -> String {
        let tests = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let beside = URL(fileURLWithPath: tests).deletingLastPathComponent().path + "/" + name
        let path = variable(name.uppercased().replacingOccurrences(of: "-", with: "_")) ?? beside
        guard FileManager.default.isExecutableFile(atPath: path) else { throw MissingProgram(path: path) }
        return path
    }

    private static func variable(_ name: String) -> String? {
        ProcessInfo.processInfo.environment[name].flatMap { $0.isEmpty ? nil : $0 }
    }
}

private struct MissingProgram: Error, CustomStringConvertible {
    let path: String

    var description: String { "there is no program at \(path); build it by `swift build` or `make release`" }
}
