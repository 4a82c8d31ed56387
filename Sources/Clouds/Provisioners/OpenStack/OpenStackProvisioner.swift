import CloudModel
import Foundation
import LaunchRecords

/// The servers of one cluster in one project and region.
struct OpenStackProvisioner: Provisioner {
    /// OpenStack publishes no rate limits, so these are cautious.
    let habits = CloudTiming(listingDelaySeconds: 120, pollSeconds: 5, burst: 10, changesPerMinute: 60)

    let client: OpenStackClient
    let owner: CloudOwner
    let settings: DriverSettings
    let sourceRanges: [String]
    let ingressRanges: FirewallGroup.IngressRanges
    let spreadsVoters: Bool
    let knownLists: Lookups<[JSONTree]>
    let knownNetworks: Lookups<Networks>
    let knownGroups: Lookups<String>

    /// The tag of the cluster's servers, and the description of everything else.
    var tag: String { "megam-cluster=\(owner.id)" }

    init(_ settings: DriverSettings, owner: CloudOwner, link: CloudLink) throws(CloudError) {
        client = try OpenStackClient(settings, link: link)
        self.owner = owner
        self.settings = settings
        sourceRanges = try FirewallGroup.sourceRanges(in: settings)
        ingressRanges = try FirewallGroup.ingressRanges(in: settings)
        spreadsVoters = try settings.flag("anti-affinity") ?? true
        knownLists = Lookups(link: link)
        knownNetworks = Lookups(link: link)
        knownGroups = Lookups(link: link)
    }

    func check() async throws(CloudError) -> CloudFacts {
        let login = try await client.login(afresh: true)
        await knownLists.forget()
        await knownNetworks.forget()
        let zones = try await zones().filter(\.isAvailable).map(\.name)
        var facts = CloudFacts(account: login.account, zones: zones.sorted(), defaultSize: try await defaultSize())
        let networks = try await networks()
        var warnings = FirewallGroup.warnings(about: settings)
        if networks.floating == nil, !networks.isExternal, settings["floating-network"] == nil {
            warnings.append(
                "machines get no floating IP, so you need a route into their network; "
                    + "floating-network=NAME changes that")
        }
        if let expiry = login.passwordExpiry {
            warnings.append("the password expires at \(expiry); add the cloud again with an application credential")
        }
        if try settings.flag("verify") == false {
            warnings.append("the API's certificate is not verified, so anybody on the way can read the credentials")
        }
        facts.warnings = warnings.isEmpty ? nil : warnings
        return facts
    }

    func create(_ request: MachineRequest) async throws(CloudError) -> CloudMachine {
        // Nova reads the name as a regular expression, so n-1 also finds n-10.
        let namesakes = try await machines(["name": request.name])
        if let existing = namesakes.first(where: { $0.name == request.name }) { return existing }

        var server = try await serverFields(for: request)
        let networks = try await networks()
        let groups = try await groups(for: request, in: networks)
        let floatingNetwork = request.needsOwnAddress ? networks.floating : nil
        do throws(CloudError) {
            var publicAddress: String?
            if let floatingNetwork {
                let port = try await publicPort(
                    of: request.name, in: networks.id, groups: groups, from: floatingNetwork)
                server["networks"] = [["port": port.id]]
                publicAddress = port.floatingAddress
            } else {
                server["networks"] = [["uuid": networks.id]]
                if !groups.isEmpty { server["security_groups"] = groups.map { ["name": $0] } }
            }
            let id = try await createServer(server, isVoter: request.isVoter == true)
            var machine = CloudMachine(
                id: id, name: request.name, pool: request.pool, state: .starting, zone: request.zone)
            machine.publicAddress = publicAddress
            return machine
        } catch {
            // Somebody may have deleted a group. If the port cannot be deleted here, cleanUp finds it.
            if error.kind == .refused { await knownGroups.forget() }
            if floatingNetwork != nil, error.kind != .noAnswer { try? await deletePorts(of: request.name, server: "") }
            // Nova's refusal of an image that was withdrawn a moment ago has no type, so Glance is asked again.
            if error.kind == .refused { _ = try await image(withID: request.image) }
            throw error
        }
    }

    func list() async throws(CloudError) -> [CloudMachine] { try await machines([:]) }

    func owners() async throws(CloudError) -> [CloudOwner] {
        try await client.list(.compute, ["servers", "detail"], [:]).compactMap { $0["metadata"]["megam-cluster"].text }
            .map { CloudOwner(id: $0) }
    }

    func machine(id: String) async throws(CloudError) -> CloudMachine? {
        try await server(id).flatMap { isOurs($0) ? Self.machine(of: $0) : nil }
    }

    func delete(id: String) async throws(CloudError) {
        guard let server = try await server(id) else { return }
        guard isOurs(server) else { throw CloudError(.refused, id, detail: "it does not have this cluster's tag") }
        guard server["locked"].flag != true else {
            throw CloudError(.refused, id, detail: "the server is locked", advice: "run openstack server unlock \(id)")
        }
        // The port goes first, because nothing leads to it once the server is gone.
        if server["metadata"]["megam-port"].text != nil {
            try await deletePorts(of: Self.machine(of: server).name, server: id)
        }
        try await client.call("DELETE", .compute, ["servers", id], tolerating: [404])
    }

    func console(id: String) async throws(CloudError) -> String {
        guard try await machine(id: id) != nil else { return "" }
        // A server that has never reached a host has no console.
        let answer = try await client.call(
            "POST", .compute, ["servers", id, "action"], body: ["os-getConsoleOutput": ["length": 200]], effect: .reads,
            tolerating: [404, 409, 501])
        return String(decoding: (answer?["output"].text ?? "").utf8.suffix(64 << 10), as: UTF8.self)
    }

    private func serverFields(for request: MachineRequest) async throws(CloudError) -> [String: Any] {
        if let name = request.zone {
            guard let zone = try await zones().first(where: { $0.name == name }) else {
                throw CloudError(.unknownZone, name)
            }
            guard zone.isAvailable else { throw CloudError(.capacity, detail: "the zone \(name) is not available") }
        }
        let flavor = try await flavor(request.size)
        let image = try await image(withID: request.image)
        var metadata = ["megam-cluster": owner.id, "megam-machine": request.name, "megam-pool": request.pool]
        if request.needsOwnAddress { metadata["megam-port"] = "public" }
        var server: [String: Any] = ["name": request.name, "flavorRef": flavor.id, "tags": [tag], "metadata": metadata]
        server["user_data"] = Data(request.userData.utf8).base64EncodedString()
        if let zone = request.zone { server["availability_zone"] = zone }

        if case .volume(let gibibytes, _) = try await bootDisk(bytes: request.diskBytes, flavor: flavor, image: image) {
            let volume: [String: Any] = [
                "boot_index": 0, "source_type": "image", "uuid": image.id, "destination_type": "volume",
                "volume_size": gibibytes, "delete_on_termination": true,
            ]
            server["block_device_mapping_v2"] = [volume]
        } else {
            server["imageRef"] = image.id
        }
        return server
    }

    private func zones() async throws(CloudError) -> [(name: String, isAvailable: Bool)] {
        let zones = try await knownLists.value(for: "zones") {
            try await client.call("GET", .compute, ["os-availability-zone"])?["availabilityZoneInfo"].items ?? []
        }
        return zones.map { ($0["zoneName"].text ?? "", $0["zoneState"]["available"].flag == true) }
    }

    private func machines(_ filters: [String: String]) async throws(CloudError) -> [CloudMachine] {
        let servers = try await client.list(.compute, ["servers", "detail"], filters.merging(["tags": tag]) { $1 })
        return servers.filter(isOurs).map(Self.machine(of:))
    }

    private func server(_ id: String) async throws(CloudError) -> JSONTree? {
        guard Self.isID(id), let answer = try await client.call("GET", .compute, ["servers", id], tolerating: [404])
        else {
            return nil
        }
        guard answer["server"].id == id else { throw client.strangeAnswer(of: .compute) }
        return answer["server"]
    }

    /// Any other text could name another route, such as `detail`.
    static func isID(_ text: String) -> Bool { UUID(uuidString: text) != nil }

    private func isOurs(_ server: JSONTree) -> Bool {
        if server["tags"].items.contains(where: { $0.text == tag }) { return true }
        // Nova stores the tags only when it has scheduled the server. The metadata is there from the start.
        return server["metadata"]["megam-cluster"].text == owner.id
            && ["BUILD", "ERROR"].contains(server["status"].text)
    }

    private static func machine(of server: JSONTree) -> CloudMachine {
        let state: CloudMachine.State =
            switch server["status"].text {
            case "DELETED", "SOFT_DELETED": .gone
            case _ where server["OS-EXT-STS:task_state"].text == "deleting": .deleting
            case "BUILD": .starting
            case "ERROR": .failed
            case "SHUTOFF", "PAUSED", "SUSPENDED", "SHELVED", "SHELVED_OFFLOADED", "RESCUE": .stopped
            // A server that reboots, migrates or is on a host that Nova cannot reach may well work.
            default: .running
            }
        let addresses = server["addresses"].fields.flatMap(\.value.items)
        func address(floating: Bool) -> String? {
            let fitting = addresses.filter { ($0["OS-EXT-IPS:type"].text == "floating") == floating }
            return (fitting.first { $0["version"].integer == 4 } ?? fitting.first)?["addr"].text
        }
        let zone = server["OS-EXT-AZ:availability_zone"].text
        var machine = CloudMachine(
            id: server.id, name: server["metadata"]["megam-machine"].text ?? server.name,
            pool: server["metadata"]["megam-pool"].text, state: state, zone: zone == "" ? nil : zone,
            address: address(floating: false))
        machine.publicAddress = address(floating: true)
        if state == .failed {
            machine.fault = .openStack(fault: server["fault"]["message"].text ?? "its status is ERROR")
        }
        return machine
    }
}

extension MachineRequest {
    fileprivate var needsOwnAddress: Bool { sharesAddress != true && (!publicPorts.isEmpty || doorPorts != nil) }
}
