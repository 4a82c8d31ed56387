import AgentCore
import Foundation
import LaunchModel
import LocalNode
import Logging
import Testing

@testable import Agent

extension WithProcesses {
    @Suite struct ComponentPortTests {
        @Test(.timeLimit(.minutes(2))) func aNewAgentDoesNotWaitForThePortOfAnotherProgram() async throws {
            try await Scene.with { scene in
                let (configuration, taken) = (try scene.configuration(), scene.store.endpoint.port)
                let data = try DataDirectory(configuration.dataDirectory)
                let context = NodeContext(
                    configuration, data: data, client: scene.client, logger: Logger(label: "agent"))
                let serving = Task { await ComponentPort(context, firstChoice: taken).run() }
                defer { serving.cancel() }
                let path = "\(data.path)/messaging"
                while access(path, F_OK) != 0 { try await Task.sleep(for: .milliseconds(10)) }
                struct Note: Decodable { var ports: [Int] }
                let ports = try JSONDecoder().decode(Note.self, from: Data(readSmallFile(path) ?? [])).ports
                #expect(ports.count == 1 && ports != [taken])
            }
        }

        @Test(.timeLimit(.minutes(2))) func aTrialCopyGetsAPortThatNoURLOfProductionNames() async throws {
            try await Scene.with { scene in
                let configuration = try scene.configuration()
                let data = try DataDirectory(configuration.dataDirectory)
                let context = NodeContext(
                    configuration, data: data, client: scene.client, logger: Logger(label: "agent"))
                let port = ComponentPort(context)
                let serving = Task { await port.run() }
                defer { serving.cancel() }
                #expect(port.numbersForCopies.isEmpty)
                try await port.openForCopies()
                let numbers: [Int] = ["shop", "shop--trial-0123abcd"].map { (assembly: String) -> Int in
                    let run = RunKey(InstanceID(assembly: assembly, component: "web", index: 0), token: 1, attempt: 1)
                    return URLComponents(string: port.url(of: run, at: "127.0.0.1"))?.port ?? 0
                }
                #expect(port.numbersForCopies == [numbers[1]])
                #expect(numbers[0] != numbers[1] && port.numbers == numbers)
            }
        }
    }
}
