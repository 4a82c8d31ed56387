import LaunchModel
import YAMLInput

/// Reads a container's `options` and `inherit`.
extension FileReader {
    /// Returns nil if the field sets nothing.
    func options(_ field: Field) throws(AssemblyFileError) -> ContainerOptions? {
        let known = [
            "hostname", "init", "read-only", "privileged", "tmpfs", "sysctls", "ulimits", "pids-limit", "tty",
            "stdin-open", "post-start", "pre-stop", "no-scratch", "cpu-shares",
        ]
        let fields = try fields(of: field.node, path: field.path, known: known + ContainerOptions.lists.map(\.name))
        var options = ContainerOptions()
        options.hostname = try optionalText(fields["hostname"])
        options.hasInit = try flag(fields["init"])
        options.isReadOnly = try flag(fields["read-only"])
        options.hasNoScratch = try flag(fields["no-scratch"])
        options.isPrivileged = try flag(fields["privileged"])
        options.hasTerminal = try flag(fields["tty"])
        options.keepsInputOpen = try flag(fields["stdin-open"])
        options.postStart = try hooks(fields["post-start"])
        options.preStop = try hooks(fields["pre-stop"])
        options.pidsLimit = try quantity(fields["pids-limit"], Quantity.wholeNumber)
        options.cpuShares = try quantity(fields["cpu-shares"], Quantity.wholeNumber)
        options.ulimits = try named(fields["ulimits"], limit)
        let (tmpfs, sysctls) = try (texts(fields["tmpfs"]), texts(fields["sysctls"]))
        options.tmpfs = tmpfs.isEmpty ? nil : tmpfs
        options.sysctls = sysctls.isEmpty ? nil : sysctls
        for (name, path) in ContainerOptions.lists { options[keyPath: path] = try textList(fields[name]) }
        options.capAdd = try capabilities(fields["cap-add"])
        options.capDrop = try capabilities(fields["cap-drop"])
        return options == ContainerOptions() ? nil : options
    }

    func inheritance(_ field: Field) throws(AssemblyFileError) -> [ContainerSpecification.Inheritance]? {
        var chosen: Set<ContainerSpecification.Inheritance?> = []
        for element in try elements(of: field) { chosen.insert(try choice(element)) }
        let all = ContainerSpecification.Inheritance.allCases.filter(chosen.contains)
        return all.isEmpty ? nil : all
    }

    /// Returns nil for a list that is missing or empty.
    func textList(_ field: Field?) throws(AssemblyFileError) -> [String]? {
        guard let field else { return nil }
        var texts: [String] = []
        for element in try elements(of: field) { texts.append(try text(element)) }
        return texts.isEmpty ? nil : texts
    }

    /// Returns nil for a list that is missing or empty.
    private func hooks(_ field: Field?) throws(AssemblyFileError) -> [ContainerHook]? {
        guard let field else { return nil }
        var hooks: [ContainerHook] = []
        for element in try elements(of: field) {
            guard case .mapping = element.node else {
                throw complaint(about: element, "write `- command: [PROGRAM, …]`")
            }
            let fields = try fields(
                of: element.node, path: element.path,
                known: ["command", "user", "working-directory", "env", "privileged"])
            guard let command = fields["command"], !command.isNull else {
                throw complaint(about: element, "needs a `command`")
            }
            var hook = ContainerHook(command: try words(of: command))
            hook.user = try optionalText(fields["user"])
            hook.workingDirectory = try optionalText(fields["working-directory"])
            let variables = try texts(fields["env"])
            hook.environment = variables.isEmpty ? nil : variables
            hook.isPrivileged = try flag(fields["privileged"])
            hooks.append(hook)
        }
        return hooks.isEmpty ? nil : hooks
    }

    /// Reads `BOTH` or `SOFT:HARD`.
    private func limit(_ name: String, _ field: Field) throws(AssemblyFileError) -> ContainerOptions.Limit {
        let parts = try (optionalText(field) ?? "").split(separator: ":", omittingEmptySubsequences: false).map {
            Int64($0)
        }
        guard parts.count <= 2, let soft = parts.first ?? nil, let hard = parts.last ?? nil else {
            throw complaint(about: field, "must be a whole number, or two as in 1024:65536")
        }
        return ContainerOptions.Limit(name: name, soft: soft, hard: hard)
    }

    /// Reads names of capabilities in any case, and with or without `CAP_`.
    private func capabilities(_ field: Field?) throws(AssemblyFileError) -> [String]? {
        guard let field, let written = try textList(field) else { return nil }
        let names = written.map { String($0.uppercased().trimmingPrefix("CAP_")) }
        guard names.allSatisfy(Self.capabilityNames.contains) else {
            throw complaint(about: field, "must list capabilities of Linux, such as NET_ADMIN, or ALL")
        }
        return names
    }

    private static let capabilityNames = Set(
        """
        ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE DAC_READ_SEARCH
        FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN NET_BIND_SERVICE
        NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE
        SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM
        """.split(whereSeparator: \.isWhitespace).map(String.init))
}

extension ContainerOptions {
    /// The options that are lists of texts, by their names in a file.
    static var lists: [(name: String, path: WritableKeyPath<ContainerOptions, [String]?>)] {
        [
            ("group-add", \.groupAdd), ("cap-drop", \.capDrop), ("cap-add", \.capAdd), ("security-opt", \.securityOpt),
            ("extra-hosts", \.extraHosts), ("dns", \.dns), ("dns-search", \.dnsSearch), ("dns-opt", \.dnsOpt),
            ("devices", \.devices), ("node-namespaces", \.nodeNamespaces),
        ]
    }
}
