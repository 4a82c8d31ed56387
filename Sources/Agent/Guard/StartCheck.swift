import Glibc

/// Makes the look-ups of a start without starting anything. Each function returns nil, or why a start would fail.
public enum StartCheck {
    /// Checks that the user exists, and that this process may become it.
    public static func complaint(aboutUser user: String) -> String? {
        complaint(about: RunSpecification(runID: "", command: "/", user: user))
    }

    /// Checks that a name is found in `searchPath`, or that a path is an executable file.
    public static func complaint(aboutProgram command: String, searchPath: String) -> String? {
        guard command.contains("/") else {
            return complaint(about: RunSpecification(runID: "", command: command, environment: ["PATH": searchPath]))
        }
        var status = stat()
        guard stat(command, &status) == 0 else {
            return "command \(command): \(systemMessage(errno)); install it on this node or correct the command"
        }
        guard status.st_mode & S_IFMT == S_IFREG, access(command, X_OK) == 0 else {
            return "command \(command): it may not be executed; check its mode, and that its file system is not "
                + "mounted with noexec"
        }
        return nil
    }

    /// Checks that a working directory exists.
    public static func complaint(aboutDirectory path: String) -> String? {
        var status = stat()
        let error = stat(path, &status) != 0 ? errno : status.st_mode & S_IFMT == S_IFDIR ? 0 : ENOTDIR
        guard error != 0 else { return nil }
        return "working directory \(path): \(systemMessage(error)); create it on this node, "
            + "or correct the component's directory"
    }

    private static func complaint(about specification: RunSpecification) -> String? {
        do throws(StartFailure) { _ = try ChildStart(specification) } catch { return error.message }
        return nil
    }
}
