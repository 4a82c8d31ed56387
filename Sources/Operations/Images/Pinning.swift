import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import Trust

/// Pins a file's images to the builds that their tags name now. The agents look them up, because only they have the
/// local images and the logins in their own files.
extension LaunchStore {
    /// A sample of nodes shows whether they agree on a local build, and spares the registry.
    private static let mostNodesAsked = 8
    private static let mostImagesAtOnce = 8

    /// Sets the pins, and returns warnings. A node or registry that does not answer causes a warning and no error.
    ///
    /// - Parameter keepingBuilds: look up only the images that `current` does not have.
    func pinImages(
        of specification: inout AssemblySpecification, replacing current: AssemblySpecification?,
        organisation: String?, keepingBuilds: Bool = false
    )
        async throws -> (warnings: [String], failures: [FailedLookup])
    {
        let built = specification
        specification = specification.withoutPins
        specification.reuseBuilds(of: built)
        specification.reuseBuilds(of: current)
        var seen: Set<ImageUse> = []
        let uses = specification.components.compactMap { ImageUse($0) }.filter { seen.insert($0).inserted }
        guard !uses.isEmpty else { return ([], []) }
        let cluster = try await inventory([.prefix(Keys.nodes), .prefix(Keys.agents)])
        let logins = try await registryLogins(of: organisation)
        let survey = ImageSurvey(
            cluster, as: client, file: specification, current: current, logins: logins, organisation: organisation)
        var choices: [ImageUse: PinChoice] = [:]
        for use in current?.components.compactMap({ ImageUse($0) }) ?? [] where keepingBuilds {
            choices[use] = .earlier
        }
        let open = uses.filter { choices[$0] == nil }
        for start in stride(from: 0, to: open.count, by: Self.mostImagesAtOnce) {
            await withTaskGroup(of: (ImageUse, PinChoice).self) { group in
                for use in open[start...].prefix(Self.mostImagesAtOnce) {
                    group.addTask { (use, await survey.choice(for: use, askingAtMost: Self.mostNodesAsked)) }
                }
                for await (use, choice) in group { choices[use] = choice }
            }
        }
        try Task.checkCancellation()
        let warnings = uses.compactMap { choices[$0]?.apply(to: &specification, $0, replacing: current) }
        let failures = uses.compactMap { choices[$0]?.failure(of: $0, replacing: current) }
        return (PinWarning.sentences(of: warnings), failures)
    }
}

/// Asks the nodes that can run an image.
private struct ImageSurvey: Sendable {
    private let cluster: Inventory
    private let store: EtcdClient
    private let file: AssemblySpecification
    private let current: AssemblySpecification?
    private let logins: RegistryLogins
    private let organisation: String?
    /// The live nodes with a container engine. Those that have instances of the assembly come first.
    private let nodes: [NodeRecord]

    init(
        _ cluster: Inventory, as store: EtcdClient, file: AssemblySpecification, current: AssemblySpecification?,
        logins: RegistryLogins, organisation: String?
    ) {
        self.logins = logins
        self.organisation = organisation
        self.cluster = cluster
        self.store = store
        self.file = file
        self.current = current
        let used = Set(cluster.assignments.keys.filter { $0.instance.assembly == file.name }.map(\.node))
        let live = cluster.nodes.filter { cluster.presences[$0.key] != nil && $0.value.value.has(.containers) }
        nodes = live.values.map(\.value).sorted {
            (used.contains($0.name) ? 0 : 1, $0.name) < (used.contains($1.name) ? 0 : 1, $1.name)
        }
    }

    func choice(for use: ImageUse, askingAtMost limit: Int) async -> PinChoice {
        let wishes = file.components.filter { ImageUse($0) == use }.map(\.requirements)
        let fitting = nodes.filter { node in
            wishes.contains { wish in
                wish.zone ?? node.zone == node.zone && wish.labels.allSatisfy { node.labels[$0.key] == $0.value }
            }
        }
        var lookup = ImageLookup(
            image: use.image, mayPull: use.mayPull, assembly: file.name,
            components: current?.components.filter { ImageUse($0) == use }.map(\.name) ?? [])
        lookup.organisation = organisation
        if use.mayPull { lookup.registryLogin = logins.login(for: ImageName(use.image)) }
        let asked = lookup.registryLogin == nil ? fitting : keepers(ofLoginFor: use, among: fitting)
        let sample: [NodeRecord] = PinChoice.sample(of: asked, limit: limit)
        return await withTaskGroup(of: (String, ImageLookup.Answer).self) { [lookup] group in
            for node in sample { group.addTask { (node.name, await ask(node, lookup)) } }
            var answers: [String: ImageLookup.Answer] = [:]
            for await (node, answer) in group { answers[node] = answer }
            var architectures: [String: String] = [:]
            for node in sample { architectures[node.name] = node.architecture }
            return PinChoice(answers, architectures: architectures)
        }
    }

    /// Returns the nodes that may get the registry login, because they know it anyway: voters, and workers that are assigned
    /// the image. If none of `fitting` is such a node, it returns the voters. If no voter has a container engine, it returns
    /// a single worker.
    private func keepers(ofLoginFor use: ImageUse, among fitting: [NodeRecord]) -> [NodeRecord] {
        let assigned = cluster.assignments.filter {
            $0.key.instance.assembly == file.name && ImageUse($0.value.value.component) == use
        }
        let holders = Set(assigned.keys.map(\.node))
        let keepers = fitting.filter { cluster.admissions.isTrusted($0.name) || holders.contains($0.name) }
        guard keepers.isEmpty else { return keepers }
        let voters = nodes.filter { cluster.admissions.isTrusted($0.name) }
        return voters.isEmpty
            ? Array(fitting.filter { ($0.reservation?.assembly ?? file.name) == file.name }.prefix(1)) : voters
    }

    private func ask(_ node: NodeRecord, _ lookup: ImageLookup) async -> ImageLookup.Answer {
        do {
            let endpoint = try EtcdEndpoint(node.agentAddress)
            let client = try await store.connect(toAgentOf: node.name, at: endpoint, timeout: .seconds(3))
            defer { Task { await client.close() } }
            let json = try await client.unary(path: ImageLookup.method, message: lookup.json, timeout: .seconds(15))
            return try ImageLookup.Answer(json: json)
        } catch {
            let cause = (error as? RPCError)?.message ?? "\(error)"
            return ImageLookup.Answer(reason: "the agent at \(node.agentAddress) gives no answer (\(cause))")
        }
    }
}
