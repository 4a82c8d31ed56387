import LaunchModel

/// Decides from the nodes' answers which build of one image a revision pins. It does no I/O.
struct PinChoice {
    /// The build to pin, in the answer that names it; nil for none.
    private var build: ImageLookup.Answer?
    /// The nodes could not name a build, so an earlier pin of the same image stays.
    private var keepsEarlier = false
    private var problem: String?
    /// The problem without the node's name, if it is that the registry cannot be reached.
    private var outage: String?
    private var runsOtherBuild = false
    /// No node has said which build the tag names, nor that there is none.
    private var isUnanswered = false
    private var wasAsked = false

    /// Keeps the earlier pin, without a warning.
    static var earlier: PinChoice { PinChoice(keepsEarlier: true) }

    private init(keepsEarlier: Bool) { self.keepsEarlier = keepsEarlier }

    /// - Parameters:
    ///   - answers: by node.
    ///   - architectures: by node, where they are known.
    init(_ answers: [String: ImageLookup.Answer], architectures: [String: String] = [:]) {
        let all = answers.sorted { $0.key < $1.key }
        let found = all.filter { ContainerSpecification.isDigest($0.value.digest ?? $0.value.imageId ?? "") }
        guard let first = found.first else {
            let telling = all.first { $0.value.isMissing } ?? all.first
            let reason = telling.map { "on \($0.key), \(($0.value.reason ?? "its id is no SHA-256").prefix(300))" }
            if let answer = telling?.value, answer.isRegistryUnreachable == true {
                outage = answer.reason.map { String($0.prefix(300)) }
            }
            keepsEarlier = true
            isUnanswered = !all.contains(where: \.value.isMissing)
            wasAsked = !all.isEmpty
            problem = reason ?? "no node that can run it is up"
            return
        }
        // Digests differ only if the tag moves just now, and each can be pulled anywhere. An id cannot.
        if let other = found.first(where: { $0.value.imageId != first.value.imageId }) {
            if let one = architectures[first.key], let another = architectures[other.key], one != another {
                problem =
                    "\(first.key) (\(one)) and \(other.key) (\(another)) each run their own build of it; "
                    + "use a registry, whose digest covers both architectures"
            } else {
                problem =
                    "\(first.key) and \(other.key) have different builds of it; load one build on all, or use a registry"
            }
            return
        }
        build = first.value
        runsOtherBuild = found.contains(where: \.value.runsOtherBuild)
    }

    /// Returns the nodes to ask. Each architecture is among them, or an id of one would be pinned for the others too.
    static func sample(of nodes: [NodeRecord], limit: Int) -> [NodeRecord] {
        var sample = Array(nodes.prefix(limit))
        for node in nodes.dropFirst(limit) where !sample.contains(where: { $0.architecture == node.architecture }) {
            sample.append(node)
        }
        return sample
    }

    /// Returns why it is unknown whether the image's tag has moved; nil if the look-up has not failed.
    func failure(of use: ImageUse, replacing current: AssemblySpecification?) -> FailedLookup? {
        // Without a node and without a pin nothing has run yet that could be out of date.
        let isPinned = current?.components.contains { ImageUse($0) == use && $0.container?.pin != nil } == true
        guard isUnanswered, wasAsked || isPinned, let problem else { return nil }
        return FailedLookup(image: use.image, reason: problem)
    }

    /// Pins the components of one image.
    ///
    /// - Parameter current: the revision that the new one replaces.
    /// - Returns: a warning if the image is not pinned to the build that its tag names.
    func apply(
        to specification: inout AssemblySpecification, _ use: ImageUse, replacing current: AssemblySpecification?
    )
        -> PinWarning?
    {
        let earlier = current?.components.first { ImageUse($0) == use && $0.container?.pin != nil }?.container
        for (index, component) in specification.components.enumerated() where ImageUse(component) == use {
            // A pin alone must not restart a run that has the build already, as after an upgrade from release 0.2.
            if !runsOtherBuild, current?.component(component.name)?.runsLike(component) == true { continue }
            specification.components[index].container?.digest = keepsEarlier ? earlier?.digest : build?.digest
            specification.components[index].container?.imageId = keepsEarlier ? earlier?.imageId : build?.imageId
        }
        guard let problem else { return nil }
        var effect: String = "image \(use.image) is not pinned to a build"
        if keepsEarlier, let pin = earlier?.pin {
            effect = "image \(use.image) stays pinned to \(pin), although its tag may have moved"
        }
        return outage.map { .outage($0, effect: effect) } ?? .other("\(effect): \(problem)")
    }
}

/// Says that an image is not pinned to the build that its tag names.
enum PinWarning {
    /// Its registry cannot be reached.
    case outage(String, effect: String)
    case other(String)

    /// Returns the sentences. Each unreachable registry gets one, for all of its images, and these come first.
    static func sentences(of warnings: [PinWarning]) -> [String] {
        var effects: [String: [String]] = [:]
        var others: [String] = []
        for warning in warnings {
            switch warning {
            case .outage(let outage, let effect): effects[outage, default: []].append(effect)
            case .other(let sentence): others.append(sentence)
            }
        }
        return effects.map { "\($0.key), so \($0.value.joined(separator: "; "))" }.sorted() + others
    }
}

/// An image whose tag may have moved unseen.
struct FailedLookup: Hashable, Sendable {
    var image: String
    var reason: String

    /// The error of an update that has found no change, and so cannot say that there is none.
    func error(about assembly: String) -> OperationError {
        OperationError(
            .refused,
            "cannot tell whether \(assembly) is up to date, because the look-up of image \(image) has failed: \(reason); "
                + "nothing else has changed, so try again later, or on nodes without that registry write `pull_policy: never`",
            cause: .init(.unavailable, .assembly, assembly))
    }
}

/// An image as components ask for it. They all get the same build.
struct ImageUse: Hashable, Sendable {
    var image: String
    var mayPull: Bool

    /// Returns nil for a component that is not pinned, or that its own build pins.
    init?(_ component: ComponentSpecification) {
        guard let container = component.container, container.isPinnable, container.imageBuild == nil else { return nil }
        image = container.image
        mayPull = container.pull != .never
    }
}

extension AssemblySpecification {
    /// Returns a warning for each component that a rollback to this revision cannot give its former build.
    func rollbackWarnings(replacing current: AssemblySpecification) -> [String] {
        components.compactMap { component in
            guard let container = component.container, container.pin == nil, !container.image.contains("@"),
                current.component(component.name)?.runsLike(component) != true
            else { return nil }
            let cause = container.pull == .always ? "it has `pull: always`" : "revision \(revisionNumber) pins no build"
            return "\(component.name) gets the build that \(container.image) names now, which may not be the one that "
                + "ran before: \(cause)"
        }
    }
}
