import Digests
import LaunchModel

extension Excerpt {
    /// The excerpt without anything whose order differs between processes.
    private struct Ordered: Record {
        var excerpt: Excerpt
        var existing: [String]
    }

    /// The SHA-256 in hexadecimal. It is equal for equal excerpts in every process.
    package var digest: String {
        var ordered = Ordered(excerpt: self, existing: [])
        if let template {
            ordered.existing = template.existing.sorted()
            ordered.excerpt.template?.existing = []
            ordered.excerpt.template?.folders = template.folders.mapValues { $0.sorted() }
        }
        return Digest.sha256(ordered.json).hexadecimal
    }
}
