/// A command that runs inside a container after its start, or before its stop signal.
public struct ContainerHook: Record {
    /// The program and its arguments.
    public var command: [String]
    /// nil for the container's, as in the next field.
    public var user: String?
    public var workingDirectory: String?
    /// Variables beside those of the container.
    public var environment: [String: String]?
    /// The command has all capabilities; nil for false.
    public var isPrivileged: Bool?

    public init(command: [String]) { self.command = command }
}

extension ContainerOptions {
    /// All hooks, each with the name of its option in a file.
    var hooks: [(field: String, hook: ContainerHook)] {
        (postStart ?? []).map { ("post-start", $0) } + (preStop ?? []).map { ("pre-stop", $0) }
    }
}

extension ComponentSpecification {
    /// The hooks travel to the attendant in one variable, which Linux limits.
    private static let mostHookBytes = 32 << 10

    func checkHooks() throws(SpecificationComplaint) {
        var bytes = 0
        for (name, hook) in container?.options?.hooks ?? [] {
            let field = "options.\(name)"
            bytes += hook.json.count
            try require(bytes <= Self.mostHookBytes, field, "the hooks have more than 32 KiB; put them into a script")
            try require(hook.command.first?.isEmpty == false, field, "each hook needs a `command`")
            let variables = hook.environment ?? [:]
            let texts = hook.command + Array(variables.keys) + Array(variables.values) + [hook.workingDirectory ?? ""]
            try require(!texts.contains { $0.utf8.contains(0) }, field, "must not contain a NUL character")
            try require(
                variables.keys.allSatisfy { !$0.isEmpty && !$0.contains("=") && $0 != "GULP_RUN" }, field,
                "a variable needs a name without `=`, other than GULP_RUN")
            try require(
                hook.user.map { !$0.isEmpty && $0.consists(ofLettersDigitsAnd: "._-:") } ?? true, field,
                "its `user` must be USER or USER:GROUP")
            try require(
                hook.workingDirectory?.hasPrefix("/") ?? true, field, "its working directory must be an absolute path")
        }
    }
}
