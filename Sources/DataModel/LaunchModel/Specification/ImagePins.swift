extension ContainerSpecification {
    /// The pinned build, as `sha256:HEX`; nil if there is none.
    public var pin: String? { digest ?? imageId }

    /// Whether a revision may pin the image. A digest in its name is a pin already, and `pull: always` follows the tag.
    public var isPinnable: Bool { pull != .always && !image.contains("@") }

    /// The image with its build, for people: `nginx:1.27@sha256:…`, or `site:latest (id sha256:…)`.
    public var imageAndBuild: String {
        digest.map { "\(image)@\($0)" } ?? imageId.map { "\(image) (id \($0))" } ?? image
    }

    /// Whether a text is `sha256:` with 64 hexadecimal digits in lower case.
    public static func isDigest(_ text: String) -> Bool {
        let digits = text.utf8.dropFirst(7)
        return text.hasPrefix("sha256:") && digits.count == 64
            && digits.allSatisfy { "0123456789abcdef".utf8.contains($0) }
    }
}

extension AssemblySpecification {
    /// The specification as its file gives it, without the builds that the revision has pinned and without restarts.
    public var withoutPins: AssemblySpecification {
        var plain = self
        for index in components.indices {
            plain.components[index].container?.digest = nil
            plain.components[index].container?.imageId = nil
            plain.components[index].container?.imageBuild?.archive = nil
            plain.components[index].container?.imageBuild?.architecture = nil
            plain.components[index].restartedByRevision = nil
        }
        return plain
    }
}

/// A question to an agent: which build does an image's tag name now? The agent pulls nothing for it.
public struct ImageLookup: Record {
    /// The agent's method. Its messages are the JSON of this record and of ``Answer``.
    public static let method = "/megam.Images/LookUp"
    /// The advice that follows a pull or a build which could not reach its registry.
    package static let adviceWithoutRegistry: String =
        "check the image's name and the node's network, or give its container engine a mirror"

    /// The agent's answer. It has a digest, an id, or a reason for having neither.
    public struct Answer: Record {
        /// The digest that the tag has in its registry.
        public var digest: String?
        /// The id of an image that was built or loaded on the node.
        public var imageId: String?
        public var reason: String?
        /// With a reason: the image is certainly not to be had. Otherwise the agent could not find out.
        public var isMissing = false
        /// Whether the reason is that no connection to the registry could be made.
        public var isRegistryUnreachable: Bool?
        /// A container of the assembly was created from this tag, and runs another build.
        public var runsOtherBuild = false

        public init(digest: String? = nil, imageId: String? = nil, reason: String? = nil, isMissing: Bool = false) {
            self.digest = digest
            self.imageId = imageId
            self.reason = reason
            self.isMissing = isMissing
        }
    }

    public var image: String
    /// false for `pull: never`.
    public var mayPull: Bool
    public var assembly: String
    /// The assembly's components that run this image now.
    public var components: [String]
    /// The login of the assembly's organisation for this image.
    public var registryLogin: RegistryCredentials?
    /// The assembly's organisation; nil for `default`, and from release 0.3.
    public var organisation: String?

    public init(image: String, mayPull: Bool, assembly: String, components: [String]) {
        self.image = image
        self.mayPull = mayPull
        self.assembly = assembly
        self.components = components
    }
}
