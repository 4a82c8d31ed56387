import Foundation
import LaunchModel
import Testing

@testable import Containers

@Suite struct ImageArchitectureTests {
    private func notice(ofImageFor architecture: String, on own: String) throws -> String? {
        let json = Data("{\"Id\": \"sha256:1\", \"Architecture\": \"\(architecture)\"}".utf8)
        let stored = try JSONDecoder.engine.decode(StoredImage.self, from: json)
        return ImagePull.notice(about: stored, for: ContainerSpecification(image: "site:1"), on: own)
    }

    @Test func anImageOfAnotherArchitectureGetsANotice() throws {
        let text: String = try notice(ofImageFor: "amd64", on: "arm64") ?? ""
        #expect(text.hasPrefix("image site:1 is for amd64, and this node is arm64; "))
        #expect(text.contains("requirements.labels"))
    }

    @Test(arguments: ["amd64", "386", "", "unknown"])
    func aNodesOwnImagesAndThoseThatNameNoCPUGetNone(architecture: String) throws {
        let text: String? = try notice(ofImageFor: architecture, on: "amd64")
        #expect(text == nil)
    }

    @Test(arguments: [
        "choosing an image from manifest list docker://site:1: no image found in manifest list for architecture arm64",
        "no matching manifest for linux/arm64/v8 in the manifest list entries",
    ])
    func anIndexWithoutTheNodesArchitectureIsNamedAsTheCause(message: String) {
        let image = ImageName("site:1")
        let text: String = ImagePull.missingBuild(of: image, engineMessage: message, on: "arm64") ?? ""
        #expect(text.hasPrefix("image site:1 has no build for arm64"))
        #expect(ImagePull.missingBuild(of: image, engineMessage: "manifest unknown", on: "arm64") == nil)
    }
}
