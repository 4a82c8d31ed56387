/// The repositories of images for which a preview may use its organisation's registry logins: those that production runs.
///
/// The author of a branch chooses its preview's images, and could otherwise read every image that a login opens.
public struct LoginScope: Record {
    /// The name of the assembly in production.
    private var assembly: String
    /// Each is `HOST/PATH`, without a tag.
    private var repositories: [String]

    package init(of production: AssemblySpecification) {
        assembly = production.name
        let pulled = production.components.compactMap(\.container).filter { $0.imageBuild == nil }
        repositories = Set(pulled.map { Self.repository(of: ImageName($0.image)) }).sorted()
    }

    /// Whether production runs an image of the same repository.
    package func includes(_ image: ImageName) -> Bool { repositories.contains(Self.repository(of: image)) }

    /// Whether one of the logins is for this image, and the preview must not use it.
    package func withholds(_ logins: RegistryLogins, from image: ImageName) -> Bool {
        // Docker's official images are public, and a login only lifts the limit on their pulls.
        let isOfficial: Bool = Self.repository(of: image).hasPrefix("docker.io/library/")
        return !includes(image) && !isOfficial && logins.login(for: image) != nil
    }

    /// Says how a person lifts the limit.
    package var advice: String {
        "previews get the registry logins only for the images that production runs; "
            + "megam preview set \(assembly) --registry-logins lets everybody who can push a branch use them for all"
    }

    private static func repository(of image: ImageName) -> String {
        "\(image.registry.lowercased())/\(image.repository)"
    }
}
