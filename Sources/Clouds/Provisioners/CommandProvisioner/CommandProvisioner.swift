import ChildProcess
import CloudModel
import Foundation
import HostPort
import LaunchRecords

/// # CommandProvisioner: a cloud behind an executable
///
/// Each call starts the program without arguments, writes one JSON object to its standard input, and reads one from its
/// standard output. docs/operate/provisioners.md specifies them. The kinds are ``CommandCloud`` and ``LocalCloud``.
///
/// The driver compares each machine's owner itself, and asks for a machine before it deletes it. So a program that
/// forgets to filter cannot make the cluster touch a foreign machine.
struct CommandProvisioner: Provisioner {
    /// The caller's other variables may hold secrets that are not the cloud's.
    private static let passedVariables: Set = [
        "PATH", "HOME", "LANG", "TMPDIR", "http_proxy", "https_proxy", "no_proxy", "HTTP_PROXY", "HTTPS_PROXY",
        "NO_PROXY",
    ]

    var process: ChildProcess
    let habits: CloudTiming
    private let settings: [String: String]
    private let credentials: CloudCredentials
    private let owner: CloudOwner
    private let abilities = KnownAbilities()

    init(
        program: String, habits: CloudTiming, settings: [String: String], credentials: CloudCredentials,
        owner: CloudOwner, environment: [String: String]
    ) {
        process = ChildProcess(program, environment: environment.filter { Self.passedVariables.contains($0.key) })
        self.habits = habits
        self.settings = settings
        self.credentials = credentials
        self.owner = owner
    }

    func check() async throws(CloudError) -> CloudFacts { try await sendCheck().facts }

    func assess(_ needs: ClusterNeeds) async throws(CloudError) -> ClusterOutlook {
        var outlook = ClusterOutlook(zones: needs.zones)
        outlook.hasMovableAddress = try await has(.address)
        if needs.template.isPublic == true, try await !has(.doorPorts) {
            outlook.warnings = ["the cloud's program lacks the ability door-ports, so it opens no port of a TCP route"]
        }
        return outlook
    }

    func capacity(ofSize size: String) async throws(CloudError) -> Resources {
        let capacity: Resources = try await send(Request(call: .size, size: size))
        guard (1...1 << 30).contains(capacity.millicores), (1...1 << 50).contains(capacity.memoryBytes) else {
            throw failure(of: .size, "answered with impossible cores or memory")
        }
        return capacity
    }

    func architecture(ofSize size: String) async throws(CloudError) -> String? {
        let answer: ArchitectureAnswer = try await send(Request(call: .size, size: size))
        guard let name = answer.architecture else { return nil }
        guard Self.isWord(name), name.allSatisfy({ $0.isLowercase || $0.isNumber }) else {
            throw failure(of: .size, "answered with an architecture that is no name of Debian's, such as amd64")
        }
        return name
    }

    func image(named name: String?, forSize size: String) async throws(CloudError) -> String {
        let answer: ImageAnswer = try await send(Request(call: .image, size: size, image: name))
        return answer.image
    }

    func create(_ request: MachineRequest) async throws(CloudError) -> CloudMachine {
        var request = request
        if let ports = request.doorPorts, try await !has(.doorPorts) {
            request.publicPorts = Set(request.publicPorts + ports).sorted()
            request.doorPorts = nil
        }
        let answer: MachineAnswer = try await send(Request(call: .create, machine: request))
        guard let machine = try own(answer.machine, in: .create), machine.name == request.name else {
            throw failure(of: .create, "answered without a machine of this name and owner")
        }
        return machine
    }

    func list() async throws(CloudError) -> [CloudMachine] {
        let answer: ListAnswer = try await send(Request(call: .list))
        var machines: [CloudMachine] = []
        for listed in answer.machines {
            if let machine = try own(listed, in: .list) { machines.append(machine) }
        }
        return machines
    }

    func owners() async throws(CloudError) -> [CloudOwner] {
        try await require(.owners)
        let answer: OwnersAnswer = try await send(Request(call: .owners))
        return answer.owners.map { CloudOwner(id: $0) }
    }

    func machine(id: String) async throws(CloudError) -> CloudMachine? { try own(await get(id), in: .get) }

    func delete(id: String) async throws(CloudError) {
        guard try await exists(id) else { return }
        let _: Verdict = try await send(Request(call: .delete, id: id))
    }

    func console(id: String) async throws(CloudError) -> String {
        guard try await exists(id) else { return "" }
        let answer: ConsoleAnswer = try await send(Request(call: .console, id: id))
        return withoutSecrets(String(answer.console.suffix(64 << 10)))
    }

    func cleanUp() async throws(CloudError) { let _: Verdict = try await send(Request(call: .cleanUp)) }

    func setDoorPorts(_ ports: [Int]) async throws(CloudError) {
        guard try await has(.doorPorts) else { return }
        let _: Verdict = try await send(Request(call: .doorPorts, ports: Set(ports).sorted()))
    }

    func address() async throws(CloudError) -> CloudAddress? {
        guard try await has(.address) else { return nil }
        return try await address(by: .address)
    }

    func reserveAddress() async throws(CloudError) -> CloudAddress {
        try await require(.address)
        guard let address = try await address(by: .reserveAddress) else {
            throw failure(of: .reserveAddress, "answered without an address")
        }
        return address
    }

    func moveAddress(to machineID: String) async throws(CloudError) {
        try await require(.address)
        guard try await exists(machineID) else {
            throw CloudError(.refused, machineID, detail: "there is no such machine")
        }
        let _: Verdict = try await send(Request(call: .moveAddress, id: machineID))
    }

    private func address(by call: Request.Call) async throws(CloudError) -> CloudAddress? {
        let answer: AddressAnswer = try await send(Request(call: call))
        guard let address = answer.address else { return nil }
        guard Self.isWord(address.ip), IPNetwork.isAddress(address.ip), address.machineID.map(Self.isWord) != false
        else { throw failure(of: call, "answered with an ip that is no IP address, or a machineID that is no word") }
        return address
    }

    private func sendCheck() async throws(CloudError) -> CheckAnswer {
        let answer: CheckAnswer = try await send(Request(call: .check))
        await abilities.remember(answer.abilities)
        return answer
    }

    private func has(_ ability: Ability) async throws(CloudError) -> Bool {
        if let names = await abilities.names { return names.contains(ability.rawValue) }
        return try await sendCheck().abilities.contains(ability.rawValue)
    }

    private func require(_ ability: Ability) async throws(CloudError) {
        if try await has(ability) { return }
        throw CloudError(
            .setting, "program", detail: "\(process.program) lacks the ability \(ability.rawValue)",
            advice: "install a version that has it on every host that runs megamd")
    }

    private func get(_ id: String) async throws(CloudError) -> ListedMachine? {
        let answer: MachineAnswer = try await send(Request(call: .get, id: id))
        guard answer.machine == nil || answer.machine?.id == id else {
            throw failure(of: .get, "answered with another machine")
        }
        return answer.machine
    }

    /// Throws for a foreign machine.
    private func exists(_ id: String) async throws(CloudError) -> Bool {
        guard let machine = try await get(id) else { return false }
        guard machine.owner == owner.id else {
            throw CloudError(.refused, id, detail: "the machine is not this cluster's", advice: "check its id")
        }
        return true
    }

    /// Returns nil for a foreign machine.
    private func own(_ listed: ListedMachine?, in call: Request.Call) throws(CloudError) -> CloudMachine? {
        guard let listed, listed.owner == owner.id else { return nil }
        let name = listed.name ?? ""
        let words =
            [listed.id, name] + [listed.pool, listed.zone, listed.address, listed.publicAddress].compactMap { $0 }
        guard words.allSatisfy(Self.isWord) else {
            throw failure(of: call, "answered with a machine whose id, name, pool, zone or address is not one word")
        }
        var machine = CloudMachine(
            id: listed.id, name: name, pool: listed.pool, state: listed.state, zone: listed.zone,
            address: listed.address)
        machine.publicAddress = listed.publicAddress
        machine.fault = listed.fault.map(cleaned)
        return machine
    }

    /// These texts go into records, onto terminals and into the arguments of `ssh`.
    private static func isWord(_ text: String) -> Bool {
        (1...512).contains(text.utf8.count) && text.first != "-" && text.utf8.allSatisfy { (33...126).contains($0) }
    }

    private func send<Answer: Record>(_ request: Request) async throws(CloudError) -> Answer {
        var request = request
        request.owner = owner.id
        request.settings = settings
        request.credentials = credentials.values
        var process = process
        process.input = request.json + [UInt8(ascii: "\n")]
        let outcome = await process.run()
        if case .notStarted = outcome.ending {
            throw CloudError(
                .setting, "program", detail: "\(process.program) \(outcome.ending)",
                advice: "install it on every host that runs megamd or megam-gateway")
        }
        if case .exited = outcome.ending, let error = (try? Verdict(json: outcome.output))?.error {
            throw cleaned(error)
        }
        guard outcome.ending == .exited(0) else {
            let lines = withoutSecrets(String(decoding: outcome.errors, as: UTF8.self)).split(separator: "\n")
            throw failure(of: request.call, "\(outcome.ending)" + (lines.last.map { ": " + $0 } ?? ""))
        }
        do {
            _ = try Verdict(json: outcome.output)
            return try Answer(json: outcome.output)
        } catch { throw failure(of: request.call, "gave a wrong answer to \(request.call.rawValue): \(error)") }
    }

    /// The error of a program that broke the protocol. It may have carried out a change before that.
    private func failure(of call: Request.Call, _ finding: String) -> CloudError {
        CloudError(
            call.isChange ? .noAnswer : .unreachable, detail: withoutSecrets("\(process.program) \(finding)"),
            advice: "try again, or correct the program")
    }

    private func cleaned(_ failure: Failure) -> CloudError {
        // The initialiser shortens a detail and replaces its control characters.
        func clean(_ text: String) -> String { CloudError(.refused, detail: withoutSecrets(text)).detail }
        return CloudError(
            failure.kind, failure.subject.map(clean), detail: clean(failure.detail ?? ""),
            advice: failure.advice.map(clean))
    }

    private func withoutSecrets(_ text: String) -> String {
        let secrets = credentials.values.values.filter { !$0.isEmpty }.sorted { $0.count > $1.count }
        return secrets.reduce(text) { $0.replacingOccurrences(of: $1, with: "***") }
    }
}
