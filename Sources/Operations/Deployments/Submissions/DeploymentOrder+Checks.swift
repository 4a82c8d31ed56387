import AssemblySources
import LaunchModel
import Operations
import Refusals
import SecretRedaction

extension DeploymentOrder {
    /// Checks the names and the size, and returns the order with its `.env` file turned into settings.
    func checked(for name: String, in organisation: String) throws -> DeploymentOrder {
        try DeploymentID(organisation: organisation, assembly: name, number: 1).requireSound()
        try OperationError.refuseCopy(name)
        if keepsFailedCopy == true, rehearses == false {
            throw OperationError.field(
                "keep", "it keeps the copy of a rehearsal, which `rehearse` turns off; leave one out")
        }
        guard revision.settings?.ofPreviews != true else {
            throw OperationError.field("ofPreviews", "a deployment changes only production's settings; leave it out")
        }
        var order = self
        order.revision.settings = try revision.settings?.resolved()
        let (bytes, limit) = (order.json.count, DeploymentLimits.orderBytes)
        guard bytes <= limit else {
            let sizes =
                "the file with its imports and values has \(bytes >> 10) KiB, and a deployment takes \(limit >> 10)"
            throw OperationError(
                .tooLarge, "\(sizes); move large texts into `files`, or use megam launch or megam update",
                cause: RefusalCause(.tooLarge, .deployment, limit: limit))
        }
        return order
    }

    /// Returns the secret values of the order and of some revisions.
    package func secrets(of specifications: [AssemblySpecification?]) -> Set<String> {
        var found = SecretInputs.values(among: revision.inputs ?? [:]).union(revision.settings?.secrets ?? [])
        for case let specification? in specifications {
            found.formUnion(SecretInputs.values(of: [specification]))
            for component in specification.components {
                if let texts = component.container?.imageBuild?.secretTexts { found.formUnion(texts.values) }
            }
        }
        return found
    }

    func redaction(of specifications: [AssemblySpecification?]) -> Redaction {
        Redaction(secrets: secrets(of: specifications), mayName: { _ in true })
    }
}

extension DeploymentOrder.Rights {
    /// Throws unless the key may launch, or update.
    package func requireVerb(launching: Bool, _ name: String) throws {
        if launching ? mayLaunch : mayUpdate { return }
        let (verb, state) = launching ? ("launch", "is not launched") : ("update", "is launched already")
        throw OperationError(
            .refused, "\(name) \(state), and this key lacks the verb \(verb); make one that has it with megam keys add",
            cause: RefusalCause(.forbidden, .key))
    }

    /// A binding brings its provider's secrets, so a limited key adds one only to the assemblies that it is for.
    package func requireProviders(
        of next: AssemblySpecification, in organisation: String, after current: AssemblySpecification?
    ) throws {
        guard let providers else { return }
        for provider in next.newProviders(in: organisation, after: current) {
            if providers.contains("\(provider.organisation)/\(provider.assembly)") { continue }
            throw OperationError(
                .refused,
                "this key is not for \(provider.assembly), which the file uses; make one for both with megam keys add",
                cause: RefusalCause(.forbidden, .key))
        }
    }
}

extension AssemblySpecification {
    /// Returns the assemblies that this revision binds, or whose archives it reads, and `current` does not.
    package func newProviders(in organisation: String, after current: AssemblySpecification?) -> [(
        organisation: String, assembly: String
    )] {
        var found: [(organisation: String, assembly: String)] = []
        let bound = Set(current?.components.flatMap(\.foreignBindings) ?? [])
        for provider in components.flatMap(\.foreignBindings) where !bound.contains(provider) {
            found.append((provider.organisation ?? organisation, provider.assembly))
        }
        let read = Set(current?.components.compactMap(\.archive?.reads) ?? [])
        for source in components.compactMap(\.archive?.reads) where !read.contains(source) {
            found.append((organisation, source))
        }
        return found
    }
}

extension DeploymentID {
    /// Throws unless the names can be parts of a key.
    func requireSound() throws {
        try LaunchStore.requireSound(name: assembly, organisation: organisation)
    }
}
