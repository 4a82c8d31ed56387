/// `gulpctl snapshot …`: the flags and the output of etcdctl's and etcdutl's commands over the module `Snapshots`.
enum SnapshotCommands {
    static let command = Command.group(
        "snapshot", "Back a store up, restore it, and move it from or to etcd",
        [SaveCommand.save, StatusCommand.command, RestoreCommand.restore, RestoreCommand.import, SaveCommand.export])
}

extension Invocation {
    /// Returns the only argument, which is a path.
    func fileArgument(or complaint: String) throws(CommandFailure) -> String {
        guard flags.arguments.count == 1, !argument(0).isEmpty else { throw CommandFailure(complaint, .badArguments) }
        return try Self.checked(argument(0))
    }

    /// Returns the path that a flag names; nil if it is empty.
    func path(_ flag: String) throws(CommandFailure) -> String? {
        flags.string(flag).isEmpty ? nil : try Self.checked(flags.string(flag))
    }

    /// Bytes that are not UTF-8 have been replaced by now, so such a path would name another file.
    private static func checked(_ path: String) throws(CommandFailure) -> String {
        guard path.unicodeScalars.contains("\u{FFFD}") else { return path }
        throw CommandFailure("the path \(path) is not UTF-8; reach it through a symbolic link", .badArguments)
    }
}
