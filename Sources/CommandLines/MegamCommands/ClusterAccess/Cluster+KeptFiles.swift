import APIRequests
import AgentClient
import AssemblySources
import GatewayClient
import LaunchModel
import Operations

/// New inputs for an assembly, whose kept file is read again with them.
public struct GivenInputs: Sendable {
    let name: String
    let inputs: [String: String]
    let reset: [String]
    public var progress: BuildProgress = { _ in }

    /// - Parameter reset: inputs that return to the file's default.
    public init(name: String, inputs: [String: String], reset: [String]) {
        self.name = name
        self.inputs = inputs
        self.reset = reset
    }
}

/// The document of `megam show --file`.
public struct ShownFile: Codable, Sendable {
    public var name: String
    public var revision: Int
    public var fileName: String
    public var text: String
}

extension LaunchStore {
    public func plan(_ inputs: GivenInputs) async throws -> Plan { try await plan(loadKept(inputs).loaded) }

    public func update(_ inputs: GivenInputs, warn: Warn) async throws -> Revised {
        let (loaded, earlier) = try await loadKept(inputs)
        return try await update(loaded, after: earlier, warn: warn, progress: inputs.progress)
    }

    public func keptFile(of name: String) async throws -> ShownFile {
        let earlier = try await EarlierRevision(assembly(name), in: self)
        let file = try earlier.requireFile()
        return ShownFile(
            name: name, revision: earlier.specification.revisionNumber, fileName: file.fileName, text: file.text)
    }

    private func loadKept(_ given: GivenInputs) async throws -> (loaded: LoadedAssembly, earlier: AssemblySpecification)
    {
        var earlier = try await EarlierRevision(assembly(given.name), in: self)
        await earlier.fetchPackedFiles(BundleDownload(client).fetch)
        return (try earlier.load(inputs: given.inputs, resetting: given.reset), earlier.specification)
    }
}

extension RemoteCluster {
    func plan(_ inputs: GivenInputs) async throws -> Plan {
        try await gateway.send(.post, ["plan"], body: body(inputs), mayRepeat: true)
    }

    func update(_ inputs: GivenInputs, warn: Warn) async throws -> Revised {
        try await waitingForBuilds(inputs.progress) {
            try await gateway.send(.put, ["assemblies", inputs.name], body: body(inputs))
        }
    }

    func keptFile(of name: String) async throws -> ShownFile {
        struct Answer: Decodable {
            var revision: Int
            var original: Bool?
            var fileName: String?
            var text: String?
        }
        let answer: Answer = try await gateway.get(["assemblies", name, "file"])
        guard answer.original == true, let fileName = answer.fileName, let text = answer.text else {
            throw OperationError(
                .refused, "the file of revision \(answer.revision) of \(name) is not kept, or you are not its operator")
        }
        return ShownFile(name: name, revision: answer.revision, fileName: fileName, text: text)
    }

    private func body(_ given: GivenInputs) -> NextFile {
        NextFile(Upload(inputs: given.inputs, name: given.name), resetInputs: given.reset)
    }
}
