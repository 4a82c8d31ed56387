import Digests
import Foundation
import LaunchModel
import LocalNode

/// Keeps an image that one organisation's login has fetched from the others, although they share the engine's storage.
///
/// Such an image is closed. An organisation may use it once the registry has let that organisation pull it.
package struct PrivateImages: Sendable {
    /// A pull with a login that is under way, or was interrupted. It closes the new images of its repository.
    private struct Arrival: Record {
        var image: String
        /// The images that the node had before stay open to those who use them.
        var knownIDs: Set<String>

        func covers(_ stored: StoredImage) -> Bool {
            !knownIDs.contains(stored.id) && !stored.digests(in: ImageName(image)).isEmpty
        }
    }

    /// The notes of the same node, to which a pull adds its image.
    let own: OwnImages
    private let root: String
    /// The organisation, as a file name. It is nil for the runs of an open cluster, which may use every image.
    private var organisation: String?
    /// The organisation's name, unchanged.
    let puller: String?

    private var arrivals: String { "\(root)/arriving" }

    package init(in data: DataDirectory, for organisation: String?) {
        own = OwnImages(in: data)
        root = "\(data.path)/private-images"
        puller = organisation
        self.organisation = organisation.map(Self.fileName)
    }

    /// The same for a pull that gets none of the organisation's logins, and so none of the images that they have fetched.
    package var withoutLogins: PrivateImages {
        var stranger = self
        stranger.organisation = organisation.map { "\($0)+anonymous" }
        return stranger
    }

    /// Whether the image is open, or the organisation has pulled it.
    package func mayUse(_ image: StoredImage) -> Bool {
        guard let organisation, access("\(folder(of: image))/\(organisation)", F_OK) != 0 else { return true }
        // An arrival's note is deleted after the image's folder is made, so the notes must be read first.
        let notes = (try? FileManager.default.contentsOfDirectory(atPath: arrivals)) ?? []
        let isArriving = notes.contains { arrival(at: "\(arrivals)/\($0)")?.covers(image) == true }
        return !isArriving && access(folder(of: image), F_OK) != 0
    }

    /// Refuses a closed image that the container names by its id, or by the end of its name, as podman allows. A preview's
    /// ``LoginScope`` goes by the name.
    func requireFullName(of container: ContainerSpecification, on engine: ContainerEngine) async throws {
        guard container.imageBuild == nil, let stored = try await engine.inspect(container.build),
            !withoutLogins.mayUse(stored), stored.digests(in: ImageName(container.image)).isEmpty
        else { return }
        throw AgentError("image \(container.image) is ambiguous on this node; write its name with its registry")
    }

    /// Closes an image before a login fetches it, so that no interruption leaves it open.
    package func expect(_ image: ImageName, on engine: ContainerEngine) async throws {
        guard let note = note(of: image), arrival(at: note) == nil else { return }
        let arrival = Arrival(image: image.description, knownIDs: try await engine.imageIDs())
        try makeDirectory(root, mode: 0o700)
        try makeDirectory(arrivals, mode: 0o700)
        do { try replaceFile(note, arrival.json, isDurable: true) } catch {
            // Another instance of the same image may have written the note at the same time.
            if self.arrival(at: note) == nil { throw error }
        }
    }

    /// Ends ``expect(_:on:)`` after the engine has answered. If the image has come, it stays closed by its id.
    package func settle(_ image: ImageName, on engine: ContainerEngine) async throws {
        guard let note = note(of: image), let arrival = arrival(at: note) else { return }
        if let stored = try await engine.inspect(image), arrival.covers(stored) {
            try makeDirectory(folder(of: stored), mode: 0o700)
        }
        unlink(note)
    }

    /// Lets the organisation use a closed image.
    func admit(to image: StoredImage) throws(AgentError) {
        guard let organisation else { return }
        try makeDirectory(folder(of: image), mode: 0o700)
        try makeDirectory("\(folder(of: image))/\(organisation)", mode: 0o700)
    }

    private func folder(of image: StoredImage) -> String { "\(root)/\(Self.fileName(image.id))" }

    private func note(of image: ImageName) -> String? {
        organisation.map { "\(arrivals)/\($0)-" + Digest.sha256(Array(image.description.utf8)).hexadecimal }
    }

    private func arrival(at path: String) -> Arrival? { try? Arrival(json: readSmallFile(path) ?? []) }

    private static func fileName(_ name: String) -> String { String(name.map { "/.".contains($0) ? "_" : $0 }) }
}
