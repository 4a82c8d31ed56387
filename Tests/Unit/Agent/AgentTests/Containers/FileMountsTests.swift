import Foundation
import LaunchModel
import LocalNode
import Testing

@testable import Containers

@Test func aMountedFileMustExistWithinTheComponentsFiles() throws {
    let manager = FileManager.default
    let folder = manager.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
    defer { try? manager.removeItem(atPath: folder) }
    for name in ["files/conf", "files-of-another"] {
        try manager.createDirectory(atPath: "\(folder)/\(name)", withIntermediateDirectories: true)
    }
    try manager.createSymbolicLink(atPath: "\(folder)/files/near", withDestinationPath: "conf")
    try manager.createSymbolicLink(atPath: "\(folder)/files/far", withDestinationPath: "../files-of-another")
    func source(_ file: String) throws -> String {
        try FileMounts.source(of: MountSpecification(path: "/a", file: file), among: "\(folder)/files")
    }
    #expect(try source("near").hasSuffix("/files/conf"))
    for file in ["far", "missing"] { #expect(throws: AgentError.self) { try source(file) } }
}

@Test func aPathThatPodmanWouldReadAsOptionsNeverReachesTheEngine() async throws {
    var settings = ContainerSettings(image: ImageName("a"))
    settings.mount("/tmp", at: "/x,source=/etc")
    let engine = try #require(ContainerEngine("unix:///nonexistent"))
    let error = await #expect(throws: DockerError.self) { try await engine.create(settings, named: "a") }
    #expect(error?.description.contains("without a comma") == true)
    var image = ImageSettings()
    image.volumes = ["/x,source=/etc": [:], "/data/": [:]]
    #expect(ContainerRuntime.dataPaths(of: ComponentSpecification(name: "a", command: ""), image: image) == ["/data"])
}
