import Foundation

/// The input of `docker buildx bake`, as a compose file. On a command line, every user of the node could read the arguments.
struct BakeFile: Encodable {
    /// One image to build. Its paths are the builder's.
    struct Build: Encodable {
        enum CodingKeys: String, CodingKey {
            case context, dockerfile, target, args, network
            case extras = "x-bake"
        }

        struct Extras: Encodable {
            var contexts: [String: String] = [:]
            var secret: [String] = []
            var output: [String] = []
        }

        var context: String
        var dockerfile: String
        var target: String?
        var args: [String: String]
        /// The builder has no bridge of its own, so the steps share its network.
        var network = "host"
        var extras = Extras()
    }

    private var services: [String: [String: Build]] = [:]

    mutating func add(_ build: Build, named name: String) {
        // Compose would put variables into these.
        func escaped(_ text: String) -> String { text.replacingOccurrences(of: "$", with: "$$", options: .literal) }
        var build = build
        build.dockerfile = escaped(build.dockerfile)
        build.target = build.target.map(escaped)
        build.args = build.args.mapValues(escaped)
        services[name] = ["build": build]
    }

    /// JSON that YAML reads alike. YAML forbids some control characters, and takes others for line breaks.
    func bytes() throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(self), as: UTF8.self).unicodeScalars.flatMap { scalar in
            guard scalar.value > 0x7e else { return [UInt8(scalar.value)] }
            return Array(String(format: "\\U%08X", scalar.value).utf8)
        }
    }
}
