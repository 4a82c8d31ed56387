import CGuard
import Glibc

/// Changes the kernel's packet filter, by the program `nft`.
package enum PacketFilter {
    private static var program: String? {
        ["/usr/sbin/nft", "/sbin/nft", "/usr/bin/nft", "/usr/local/sbin/nft"].first { access($0, X_OK) == 0 }
    }

    /// Whether the program is installed, and this process has the right to use it.
    package static var isUsable: Bool { program != nil && cguard_can_change_network() == 1 }

    /// Runs a script as one transaction. It blocks. The agent's services call it through ``OwnTables``.
    ///
    /// - Parameter stem: a copy of the script stays in the file `STEM.nft`, where a person can read it; nil for none.
    static func load(_ script: String, keepingAt stem: String?) throws(AgentError) {
        guard let program else { throw AgentError("there is no program nft; install the package nftables") }
        let bytes = Array(script.utf8)
        if let stem, (try? readSmallFile(stem + ".nft")) != bytes { try? replaceFile(stem + ".nft", bytes) }
        // The program works with files in memory, so that a full disk does not stop it.
        let input = cguard_memory_file()
        let output = cguard_memory_file()
        // `cguard_spawn` passes the input on as descriptor 3.
        let words: [String] = [program, "-f", "/proc/self/fd/3"]
        let arguments = words.map { strdup($0) } + [nil]
        defer {
            close(input)
            close(output)
            for argument in arguments { free(argument) }
        }
        guard output >= 0, write(input, bytes, bytes.count) == bytes.count else {
            throw AgentError(cannot: "write the script for", program)
        }
        let errors = "/proc/self/fd/\(output)"
        var pid: pid_t = 0
        let error = cguard_spawn(program, arguments, [nil], input, errors, &pid)
        guard error == 0 else { throw AgentError(cannot: "start", program, error) }
        var status: CInt = -1
        while waitpid(pid, &status, 0) < 0, errno == EINTR {}
        guard status != 0 else { return }
        let said = ((try? readSmallFile(errors, limitBytes: 400)) ?? []).prefix { $0 != 10 }
        throw AgentError("\(program) has failed: \(String(decoding: said, as: UTF8.self))")
    }
}
