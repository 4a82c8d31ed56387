import ChildProcess
import CloudModel
import Foundation
import LaunchModel
import TestFiles
import Testing

@testable import Provisioners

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

/// A program that gives one answer to every call, and keeps the requests.
private final class RecordingProgram {
    struct Received: Record {
        var call: String
        var id: String?
        var ports: [Int]?
        var machine: MachineRequest?
    }

    let driver: CommandProvisioner
    private let log = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)

    init(_ fields: String = "", machineOwner: String = "ours") throws {
        let machine = #"{"id": "1", "owner": "\#(machineOwner)", "name": "web-1", "state": "running"}"#
        let answer = #"{\#(fields) "account": "a", "zones": [], "machine": \#(machine)}"#
        driver = try shell("cat >>'\(log.path)'; echo '\(answer)'")
    }

    deinit { try? FileManager.default.removeItem(at: log) }

    func requests() throws -> [Received] {
        try Data(contentsOf: log).split(separator: UInt8(ascii: "\n")).map { try Received(json: Array($0)) }
    }
}

@Suite struct AbilityTests {
    let needs = ClusterNeeds(template: MachineTemplate(size: "small", image: "debian-12"), machines: 3, zones: [])

    var ingress: MachineRequest {
        var ingress = request
        ingress.publicPorts = [22, 443]
        ingress.doorPorts = [80, 443]
        return ingress
    }

    @Test func aProgramWithoutAbilitiesGetsNoneOfTheirCallsAndOpensADoorsPorts() async throws {
        let program = try RecordingProgram()
        let driver = program.driver
        try await driver.setDoorPorts([5432])
        #expect(try await driver.address() == nil)
        #expect(try await !driver.assess(needs).hasMovableAddress)
        #expect(await failure { try await driver.reserveAddress() }?.subject == "program")
        #expect(await failure { try await driver.moveAddress(to: "1") }?.subject == "program")
        #expect(try await driver.architecture(ofSize: "small") == nil)
        _ = try await driver.create(ingress)
        let requests = try program.requests()
        #expect(requests.map(\.call) == ["check", "size", "create"])
        #expect(requests.last?.machine?.publicPorts == [22, 80, 443] && requests.last?.machine?.doorPorts == nil)
    }

    @Test func aProgramWithAbilitiesKeepsTheAddressAndThePorts() async throws {
        let program = try RecordingProgram(
            """
            "abilities": ["address", "door-ports", "later"], "architecture": "arm64",
            "address": {"ip": "203.0.113.9", "machineID": "1"},
            """)
        let driver = program.driver
        #expect(try await driver.assess(needs).hasMovableAddress)
        #expect(try await driver.architecture(ofSize: "small") == "arm64")
        #expect(try await driver.reserveAddress().ip == "203.0.113.9")
        _ = try await driver.create(ingress)
        try await driver.moveAddress(to: "1")
        #expect(try await driver.address()?.machineID == "1")
        try await driver.setDoorPorts([443, 80, 443])
        let requests = try program.requests()
        let calls = ["check", "size", "reserve-address", "create", "get", "move-address", "address", "door-ports"]
        try #require(requests.map(\.call) == calls)
        #expect(requests[3].machine == ingress && requests[5].id == "1" && requests[7].ports == [80, 443])
    }

    @Test func theAddressNeverMovesToAForeignMachine() async throws {
        let program = try RecordingProgram(#""abilities": ["address"], "address": null,"#, machineOwner: "theirs")
        #expect(try await program.driver.address() == nil)
        #expect(await failure { try await program.driver.moveAddress(to: "1") }?.kind == .refused)
        #expect(try program.requests().last?.call == "get")
    }

    @Test(arguments: [
        "", #""address": {"ip": "example.com"},"#, #""address": {"ip": "203.0.113.9", "machineID": "a b"},"#,
    ])
    func aWrongAnswerIsNeitherAnAddressNorItsLoss(field: String) async throws {
        let program = try RecordingProgram(#""abilities": ["address"], "architecture": "x86_64","# + field)
        #expect(await failure { try await program.driver.address() }?.kind == .unreachable)
        #expect(await failure { try await program.driver.reserveAddress() }?.kind == .noAnswer)
        #expect(await failure { try await program.driver.architecture(ofSize: "small") }?.kind == .unreachable)
        #expect(try program.requests().count == 4)
    }
}

@Suite struct CommandProvisionerTests {
    /// The example lists and deletes the machines of any owner, so this also shows that the driver filters.
    @Test func theExampleOfTheManualServesTwoClusters() async throws {
        let manual = URL(filePath: TestFiles.root + "/docs/operate/provisioners.md")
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
