import Foundation
import LaunchModel
import LocalNode
import Testing

@testable import Agent

@Suite struct NodeNameTests {
    private func withDirectory(_ body: (String) throws -> Void) throws {
        let directory = NSTemporaryDirectory() + "node-name-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try body(directory)
    }

    @Test func aNodeWithoutANameHasItsHosts() throws {
        try withDirectory { directory in
            let host = try #require(try readSmallFile("/proc/sys/kernel/hostname"))
            let name = String(decoding: host, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
            #expect(Agent.nodeName(dataDirectory: directory) == (name == "localhost" ? "default" : name))
        }
    }

    @Test func aNodeKeepsTheNameThatItHad() throws {
        try withDirectory { directory in
            try DataDirectory(directory).write(nodeName: "vm-7")
            #expect(Agent.nodeName(dataDirectory: directory) == "vm-7")
        }
    }

    /// The directories of the first release, whose agents were called `default` when they were given no name.
    @Test func anEarlierReleasesNodeKeepsItsName() throws {
        try withDirectory { directory in
            let data = try DataDirectory(directory)
            try makeDirectory("\(data.runs)/hello.web.0", mode: 0o711)
            #expect(Agent.nodeName(dataDirectory: directory) == "default")
            try data.write(LeaseNote(lease: 7, since: .now, node: "vm-8", boot: nil))
            #expect(Agent.nodeName(dataDirectory: directory) == "vm-8")
        }
    }
}
