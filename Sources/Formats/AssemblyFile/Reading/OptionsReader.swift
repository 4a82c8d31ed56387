import LaunchModel
import YAMLInput

/// Reads a container's `options` and `inherit`.
extension FileReader {
    /// Returns nil if the field sets nothing.
    func options(_ field: Field) throws(AssemblyFileError) -> ContainerOptions? {
        let known = ["hostname", "init", "read-only", "privileged", "tmpfs", "sysctls", "ulimits", "pids-limit"]
        let fields = try fields(of: field.node, path: field.path, known: known + ContainerOptions.lists.map(\.name))
        var options = ContainerOptions()
        options.hostname = try optionalText(fields["hostname"])
        options.hasInit = try flag(fields["init"])
        options.isReadOnly = try flag(fields["read-only"])
        options.isPrivileged = try flag(fields["privileged"])
        options.pidsLimit = try quantity(fields["pids-limit"], Quantity.wholeNumber)
        options.ulimits = try named(fields["ulimits"], limit)
        let (tmpfs, sysctls) = try (texts(fields["tmpfs"]), texts(fields["sysctls"]))
        options.tmpfs = tmpfs.isEmpty ? nil : tmpfs
        options.sysctls = sysctls.isEmpty ? nil : sysctls
        for (name, path) in ContainerOptions.lists { options[keyPath: path] = try textList(fields[name]) }
        options.capAdd = options.capAdd?.map(Self.capability)
        options.capDrop = options.capDrop?.map(Self.capability)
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

    private static func capability(_ name: String) -> String { String(name.uppercased().trimmingPrefix("CAP_")) }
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
