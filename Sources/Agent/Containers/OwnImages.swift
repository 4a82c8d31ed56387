import Foundation
import LaunchModel
import LocalNode

/// The notes of the images that this agent has brought into the engine, as `images/ID`. It may delete no other image.
///
/// A note is written after its image has arrived. If that fails, the image counts as the node owner's, and stays.
package struct OwnImages: Sendable {
    /// Says how an image came to the node.
    package struct Note: Record {
        /// The tags that came with it. Any other tag is a sign that the node's owner wants the image.
        package var tags: Set<String> = []
        /// The base images and the steps of its build, without ``OwnImages/key(_:)``'s prefix.
        package var parts: Set<String> = []
    }

    private let root: String

    package init(in data: DataDirectory) { root = "\(data.path)/images" }

    /// Returns the hexadecimal digits of an id or a digest. Engines give them with or without `sha256:`.
    package static func key(_ id: String) -> String { String(id.split(separator: ":").last ?? "") }

    /// Notes an image that was pulled, built or loaded, unless the node had it before from somebody else.
    ///
    /// - Parameters:
    ///   - before: the keys of all images before that work; nil if the engine did not list them.
    ///   - name: the name by which it was pulled.
    package func add(_ image: StoredImage, before: Set<String>?, as name: ImageName? = nil, parts: Set<String> = []) {
        let key = Self.key(image.id)
        let isNew = before?.contains(key) == false
        guard ContainerSpecification.isDigest("sha256:\(key)"), var note = note(key) ?? (isNew ? Note() : nil) else {
            return
        }
        note.tags.formUnion(image.tags.filter { isNew || name?.isTag($0) == true })
        note.parts.formUnion(parts.subtracting([key]))
        try? makeDirectory(root, mode: 0o700)
        try? replaceFile("\(root)/\(key)", note.json, isDurable: true)
    }

    /// Returns the notes by the keys of their images.
    package func all() -> [String: Note] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: root)) ?? []
        let keys = names.filter { ContainerSpecification.isDigest("sha256:\($0)") }
        return Dictionary(uniqueKeysWithValues: keys.compactMap { key in note(key).map { (key, $0) } })
    }

    /// Deletes the note of an image that is gone.
    package func forget(_ key: String) { unlink("\(root)/\(key)") }

    private func note(_ key: String) -> Note? { try? Note(json: readSmallFile("\(root)/\(key)") ?? []) }
}

extension ImageName {
    /// Whether an engine's tag is this name.
    fileprivate func isTag(_ text: String) -> Bool {
        let other = ImageName(text)
        return other.registry == registry && other.repository == repository && other.tag == tag
    }
}
