import LaunchModel
import Testing

@testable import Operations

/// The store has the nodes amd64 and arm64, with their architecture as the label `cpu`. Neither is up, so none can build.
@Suite struct MixedArchitectureTests {
    private func node(_ cpu: String) -> NodeRecord {
        var node = NodeRecord(
            name: cpu, address: "127.0.0.1", agentAddress: "127.0.0.1:1", labels: ["cpu": cpu],
            capacity: Resources(millicores: 1_000, memoryBytes: 1 << 30), version: "1")
        node.architecture = cpu
        node.features = [Feature.containers.rawValue]
        return node
    }

    private func withMixedNodes(_ body: (LaunchStore) async throws -> Void) async throws {
        try await withStore { store in
            for cpu in ["amd64", "arm64"] { try await store.put(Keys.node(cpu), node(cpu)) }
            try await body(store.operations)
        }
    }

    private func shop(on cpu: String) -> AssemblySpecification {
        var web = ComponentSpecification(name: "web", kind: .container, command: "")
        web.container = ContainerSpecification(image: ImageBuild.imageName)
        web.container?.imageBuild = ImageBuild(context: FileBundle(digest: "0", bytes: 1), dockerfile: "Dockerfile")
        web.requirements.labels["cpu"] = cpu
        return AssemblySpecification(name: "shop", components: [web])
    }

    @Test func theListOfNodesNamesArchitecturesOnlyIfTheyDiffer() async throws {
        try await withStore { store in
            try await store.put(Keys.node("amd64"), node("amd64"))
            #expect(await store.megam("nodes").output.contains("CPU") == false)
            try await store.put(Keys.node("arm64"), node("arm64"))
            let table: String = await store.megam("nodes").output
            #expect(table.contains("ADDRESS    CPU") && table.contains("127.0.0.1  arm64"), "\(table)")
        }
    }

    @Test func anUpdateDropsAnImageThatItsNodesCannotRun() async throws {
        try await withMixedNodes { operations in
            var current = shop(on: "arm64")
            current.components[0].container?.imageId = "sha256:1"
            current.components[0].container?.imageBuild?.architecture = "arm64"
            for (cpu, kept) in [("arm64", true), ("amd64", false)] {
                let reusable = try await operations.withoutUnfitBuilds(current, for: shop(on: cpu))
                #expect((reusable.components[0].container?.imageId != nil) == kept)
            }
        }
    }

    @Test func aBuildWithoutABuilderNamesTheArchitecture() async throws {
        try await withMixedNodes { operations in
            let error = await #expect(throws: OperationError.self) {
                _ = try await operations.askForImages(of: shop(on: "arm64"), for: nil, preview: nil, seenLines: nil)
            }
            #expect(error?.description.contains("must be built for arm64, because only arm64 nodes fit web") == true)
        }
    }
}
