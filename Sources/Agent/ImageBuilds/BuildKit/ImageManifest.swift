import Bundles
import LaunchModel

/// The parts of an image, as its OCI manifest lists them.
struct ImageManifest: Record {
    /// A layer, or the image's settings.
    struct Blob: Record {
        var digest: String
        var size: Int
    }

    /// The list by which an engine reads a saved image.
    private struct Listing: Record {
        enum CodingKeys: String, CodingKey {
            case config = "Config"
            case layers = "Layers"
        }
        var config: String
        var layers: [String]
    }

    var config: Blob
    var layers: [Blob]

    /// Each blob once, although an image may have the same layer twice.
    var blobs: [Blob] {
        var seen: Set<Blob> = []
        return (layers + [config]).filter { seen.insert($0).inserted }
    }

    var isSound: Bool {
        layers.count <= 1_000 && blobs.allSatisfy { ContainerSpecification.isDigest($0.digest) && $0.size > 0 }
    }

    /// Writes the archive that an engine loads, with holes in place of the blobs. It has no tag.
    ///
    /// - Returns: the place of each hole.
    func writeOutline(to file: OpenFile) throws -> [Blob: Range<Int>] {
        func name(of blob: Blob) -> String { blob.digest.suffix(64) + (blob == config ? ".json" : ".tar") }
        var holes: [Blob: Range<Int>] = [:]
        var offset = 0
        for blob in blobs {
            try file.append(Tar.header(.file, Array(name(of: blob).utf8), mode: 0o444, size: blob.size))
            offset += Tar.blockBytes
            holes[blob] = offset..<offset + blob.size
            offset += blob.size + Tar.padding(after: blob.size).count
            try file.seek(to: offset)
        }
        let listing = Listing(config: name(of: config), layers: layers.map(name))
        try file.append(Tar.file("manifest.json", "[".utf8 + listing.json + "]".utf8) + Tar.end)
        return holes
    }
}
