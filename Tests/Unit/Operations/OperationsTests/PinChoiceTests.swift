import LaunchModel
import Testing

@testable import Operations

@Suite struct PinChoiceTests {
    private static let a = "sha256:" + String(repeating: "a", count: 64)
    private static let b = "sha256:" + String(repeating: "b", count: 64)

    private func file(digest: String? = nil, image: String = "site:1") -> AssemblySpecification {
        var web = ComponentSpecification(name: "web", kind: .container, command: "")
        web.container = ContainerSpecification(image: image)
        web.container?.digest = digest
        return AssemblySpecification(name: "a", components: [web])
    }

    /// Returns the pin, with a star if there is a warning.
    private func pin(_ answers: ImageLookup.Answer..., replacing current: AssemblySpecification? = nil) throws -> String
    {
        var next = file()
        let use = try #require(ImageUse(next.components[0]))
        let choice = PinChoice(Dictionary(uniqueKeysWithValues: answers.enumerated().map { ("n\($0)", $1) }))
        let warning = choice.apply(to: &next, use, replacing: current)
        return (next.components[0].container?.pin ?? "none") + (warning == nil ? "" : "*")
    }

    @Test func anIdIsPinnedOnlyIfTheNodesAgree() throws {
        #expect(try pin(.init(reason: "not loaded", isMissing: true), .init(imageId: Self.a)) == Self.a)
        #expect(try pin(.init(imageId: Self.a), .init(imageId: Self.b)) == "none*")
        #expect(try pin(.init(digest: Self.a), .init(imageId: Self.b), replacing: file(digest: Self.a)) == "none*")
        #expect(try pin(.init(digest: Self.a), .init(digest: Self.b)) == Self.a)
    }

    @Test func anIdOfOneArchitectureIsNotPinnedForTheOther() throws {
        let nodes: [NodeRecord] = (0..<10).map { (index: Int) -> NodeRecord in
            var node = NodeRecord(
                name: "n\(index)", address: "a", agentAddress: "a:1", capacity: Resources(), version: "1")
            node.architecture = index < 8 ? "amd64" : "arm64"
            return node
        }
        let asked: [String] = PinChoice.sample(of: nodes, limit: 2).map(\.name)
        #expect(asked == ["n0", "n1", "n8"])

        var next = file()
        let use = try #require(ImageUse(next.components[0]))
        let answers: [String: ImageLookup.Answer] = ["n0": .init(imageId: Self.a), "n8": .init(imageId: Self.b)]
        let choice = PinChoice(answers, architectures: ["n0": "amd64", "n8": "arm64"])
        let warning: PinWarning? = choice.apply(to: &next, use, replacing: nil)
        let sentence: String = PinWarning.sentences(of: [try #require(warning)]).joined()
        #expect(next.components[0].container?.pin == nil)
        #expect(sentence.contains("n0 (amd64) and n8 (arm64) each run their own build"))
    }

    @Test func withoutAnAnswerOnlyThePinOfTheSameTagStays() throws {
        #expect(try pin(.init(reason: "down"), replacing: file(digest: Self.a)) == Self.a + "*")
        #expect(try pin(.init(reason: "down"), replacing: file(digest: Self.a, image: "site:0")) == "none*")
        #expect(try pin(.init(digest: "sha256:../x")) == "none*")
    }

    @Test func anUnreachableRegistryIsNamedFirstAndOnceForAllItsImages() throws {
        var answer = ImageLookup.Answer(reason: "the registry docker.io cannot be reached (no route)")
        answer.isRegistryUnreachable = true
        let warnings: [PinWarning] = try ["site:1", "db:2"].map { image in
            var next = file(image: image)
            let use = try #require(ImageUse(next.components[0]))
            let warning = PinChoice(["n1": answer, "n2": answer]).apply(to: &next, use, replacing: nil)
            return try #require(warning)
        }
        #expect(
            PinWarning.sentences(of: [.other("another")] + warnings) == [
                "the registry docker.io cannot be reached (no route), so image site:1 is not pinned to a build; "
                    + "image db:2 is not pinned to a build", "another",
            ])
    }

    @Test func aLookUpHasFailedOnlyIfNoNodeKnowsAnything() throws {
        let use = try #require(ImageUse(file().components[0]))
        func hasFailed(_ answers: [String: ImageLookup.Answer], digest: String? = nil) -> Bool {
            PinChoice(answers).failure(of: use, replacing: file(digest: digest)) != nil
        }
        #expect(hasFailed(["a": .init(reason: "HTTP 429")]) && hasFailed([:], digest: Self.a))
        #expect(!hasFailed(["a": .init(reason: "HTTP 429"), "b": .init(digest: Self.a)]))
        #expect(!hasFailed(["a": .init(reason: "not loaded", isMissing: true)]) && !hasFailed([:]))
        #expect(PinChoice.earlier.failure(of: use, replacing: file(digest: Self.a)) == nil)
    }

    @Test func anUnpinnedComponentIsPinnedOnlyForAnotherBuild() throws {
        var answer = ImageLookup.Answer(digest: Self.a)
        #expect(try pin(answer, replacing: file()) == "none")
        answer.runsOtherBuild = true
        #expect(try pin(answer, replacing: file()) == Self.a)
    }
}
