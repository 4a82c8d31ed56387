import Bundles
import LaunchModel

@testable import Agent

/// The parsers of a project's `Dockerfile` and `.dockerignore`.
extension FuzzTarget {
    static let buildFiles: [FuzzTarget] = [
        FuzzTarget(name: "build-files", mutations: 1_500) { bytes in
            try readAsDockerfile(bytes)
            try readAsIgnoreFile(bytes)
        }
    ]

    private static func readAsDockerfile(_ bytes: [UInt8]) throws {
        let text = String(decoding: bytes, as: UTF8.self)
        if let frontend = DockerfileOutline.frontend(of: text) {
            try expect(ImageBuild.isImageName(frontend.image), "a frontend is an image")
        }
        for knowsHeredocs in [true, false] {
            let outline = DockerfileOutline(text, arguments: ["TAG": "1.2"], knowsHeredocs: knowsHeredocs)
            let images: [String] = outline.allImages
            try expect(images.count <= 32 && Set(images).count == images.count, "a file names few images, each once")
            let needed: [String] = outline.images(for: nil) + outline.images(for: "build")
            for image in images + needed {
                try expect(ImageBuild.isImageName(image) && !leadsOutside(image), "only an image's name is pulled")
            }
            try expect(images.count == 32 || Set(needed).isSubset(of: images), "a stage needs only the file's images")
        }
    }

    private static func readAsIgnoreFile(_ bytes: [UInt8]) throws {
        func makeContext() -> BuildContext? {
            try? BuildContext(dockerfile: "", isUpload: true, read: { (_: String) -> [UInt8]? in bytes })
        }
        guard let walk = makeContext() else { return }
        // Each path follows its folder, as in a walk of the disk.
        let paths: [String] = ["a", "a/b", "a/b/c.log", "a/keep.txt", "src", "src/main.c"]
        var needed: Set<String> = []
        for path in paths {
            guard let isIncluded = try? walk.includes(path), let alone = try? makeContext()?.includes(path),
                let isNeeded = try? walk.needs(path, isFolder: true)
            else { return }
            try expect(isIncluded == alone, "the answer for \(path) does not depend on the paths before it")
            if isNeeded { needed.insert(path) }
            // A combining mark hides the wildcard before it from the search for exceptions.
            guard isIncluded, isPlainASCII(bytes) else { continue }
            for folder in paths where path.hasPrefix(folder + "/") {
                try expect(needed.contains(folder), "the walk enters \(folder), because \(path) travels")
            }
        }
    }
}
