import ChildProcess
import CloudModel
import Foundation
import LaunchModel
import Testing

@testable import CommandProvisioner

private let request = MachineRequest(
    name: "web-1", pool: "web", template: MachineTemplate(size: "small", image: "debian-12"), zone: nil,
    userData: "#cloud-config")
private let variables = ["PATH": "/usr/bin:/bin", "TOKEN": "hush-hush", "OTHER": "private"]

private func driver(_ given: [String: String], owner: String = "ours") throws -> CommandProvisioner {
    let found = try CommandCloud.discover(
        given: given.merging(["secrets": "TOKEN"]) { a, _ in a }, environment: variables)
    let driver = try CommandCloud.provisioner(
        settings: found.settings, credentials: found.credentials, owner: CloudOwner(id: owner), environment: variables)
    return try #require(driver as? CommandProvisioner)
}

private func shell(_ script: String) throws -> CommandProvisioner {
    var driver = try driver(["program": "/bin/sh", "timeout-seconds": "3600"])
    driver.process.arguments = ["-c", script]
    return driver
}

private func failure(_ call: () async throws -> some Any) async -> CloudError? {
    do { _ = try await call() } catch { return error as? CloudError }
    return nil
}

@Suite struct CommandProvisionerTests {
    /// The example lists and deletes the machines of any owner, so this also shows that the driver filters.
    @Test func theExampleOfTheManualServesTwoClusters() async throws {
        let manual = URL(filePath: #filePath + "/../../../../docs/provisioners.md").standardized
        let blocks = try String(contentsOf: manual, encoding: .utf8).components(separatedBy: "```")
        let example = try #require(blocks.first { $0.hasPrefix("python\n") }).dropFirst(7)
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let settings = ["program": "/usr/bin/python3", "folder": folder.path, "timeout-seconds": "3600"]
        var ours = try driver(settings)
        var theirs = try driver(settings, owner: "theirs")
        ours.process.arguments = ["-c", String(example)]
        theirs.process.arguments = ours.process.arguments

        #expect(try await ours.check().defaultSize == "small")
        #expect(try await ours.capacity(ofSize: "small").millicores == 1_000)
        #expect(await failure { try await ours.capacity(ofSize: "huge") }?.subject == "huge")
        #expect(try await ours.image(named: nil, forSize: "small") == "debian-12")
        let machine = try await ours.create(request)
        let foreign = try await theirs.create(request)
        #expect(try await ours.list() == [machine])
        #expect(try await ours.machine(id: foreign.id) == nil)
        #expect(await failure { try await ours.delete(id: foreign.id) }?.kind == .refused)
        #expect(try await ours.console(id: machine.id) == "")
        for _ in 1...2 { try await ours.delete(id: machine.id) }
        try await ours.cleanUp()
        #expect(try await ours.list().isEmpty)
        #expect(try await theirs.list() == [foreign])
    }

    @Test(arguments: [
        "exit 3", "kill -9 $$", "true", "echo nonsense", "echo '{}'", "yes", #"echo '{"error": "no"}'"#,
        #"echo '{"machine": {"id": "1", "owner": "ours", "name": "web-1", "state": "running", "address": "-o"}}'"#,
    ])
    func aBrokenProgramMayHaveMadeTheMachineAndDeclaresNoneGone(script: String) async throws {
        let driver = try shell(script)
        #expect(await failure { try await driver.create(request) }?.kind == .noAnswer)
        #expect(await failure { try await driver.machine(id: "1") }?.kind == .unreachable)
        #expect(await failure { try await driver.list() }?.kind == .unreachable)
    }

    @Test func aProgramThatHangsIsKilledAtTheDeadlineOrWithItsTask() async throws {
        let patient = try shell("sleep 3600")
        var hasty = patient
        hasty.process.timeout = .milliseconds(50)
        #expect(await failure { try await hasty.create(request) }?.kind == .noAnswer)
        let task = Task { await patient.process.run().ending }
        task.cancel()
        #expect(await task.value == .cancelled)
    }

    @Test func secretsTravelOnlyOnStandardInputAndStayOutOfErrors() async throws {
        let echoed = await failure { try await shell("cat >&2; exit 1").check() }
        #expect(echoed?.detail.contains(#""credentials":{"TOKEN":"***"}"#) == true)
        let script =
            #"printf '{"error": {"kind": "later", "advice": "\\u001b[%s] hush-hush"}}' "$TOKEN$OTHER$*"; exit 1"#
        #expect(await failure { try await shell(script).check() } == CloudError(.refused, advice: " [] ***"))
    }

    @Test func largeInputIsPassedOnOrIgnored() async {
        var process = ChildProcess("cat", environment: variables)
        process.input = [UInt8](repeating: 7, count: 1 << 20)
        let isEchoed = await process.run().output == process.input
        #expect(isEchoed)
        process.program = "true"
        #expect(await process.run().ending == .exited(0))
    }

    @Test(arguments: [
        ([:], "program"), (["program": "sh"], "program"), (["program": "/missing"], "program"),
        (["program": "/bin/sh", "burst": "0"], "burst"), (["secrets": "UNSET"], "UNSET"),
    ])
    func aWrongSettingIsNamed(given: [String: String], name: String) async {
        let error = await failure { try await driver(given).check() }
        #expect(error?.kind == .setting && error?.subject == name)
    }
}
