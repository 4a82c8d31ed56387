import LaunchModel

/// Translates ports, networks and the names by which services reach each other.
extension Translator {
    func readNetwork(of service: Service) {
        let mode = service.keys["network_mode"]
        let word = attempt { try mode.map(string) ?? "bridge" } ?? "bridge"
        if let mode, readSharedOrNoNetwork(word, at: mode, of: service) { return }
        if let mode, !["host", "bridge", "default", ""].contains(word) {
            return note(mode.error("cannot be kept; write host, none or service:NAME, or remove it"))
        }
        let origin = mode ?? Element(content: .null, place: service.place)
        if word == "host" {
            if let ports = service.keys["ports"] { warn(ports, "has no effect on the host's network, as in Compose") }
        } else {
            set("network", to: .text("bridge"), of: service, from: origin)
            exposed[service.name] = []
            readPorts(of: service)
        }
        aliases[service.name, default: []].append((service.name, service.place))
        for key in ["container_name", "hostname"] {
            guard let element = service.keys[key], let name = attempt({ try string(element) }) else { continue }
            aliases[service.name, default: []].append((name, element.place))
        }
        attempt { try readNetworks(of: service) }
    }

    private func readPorts(of service: Service) {
        let hasRoutes = (try? service.keys["x-megam"]?.entries().contains { $0.key == "routes" }) == true
        let count = replicas(of: service)
        var names: Set<String> = []
        func publish(_ mapping: PortMapping, from item: Element) {
            var name = mapping.name ?? "\(mapping.port.protocolName)-\(mapping.port.number)"
            if !names.insert(name).inserted { name += "-\(mapping.published ?? 0)" }
            var details = OwnForm()
            var outside = mapping.published.map(String.init) ?? "auto"
            // A single instance gets the first port of a published range. Replicas keep the whole range, because each needs
            // its own port to share a node.
            if let range = mapping.choices, mapping.published != nil, around.isThirdReading,
                (2...range.count).contains(count)
            {
                outside = "\(range.lowerBound)-\(range.upperBound)"
            }
            details.set("port", .text(outside), from: item.place)
            details.set("inside", .text("\(mapping.port.number)"), from: item.place)
            if mapping.port.isUDP { details.set("protocol", .text("udp"), from: item.place) }
            set("ports", name, to: .map(details), of: service, from: item)
        }
        var seen: Set<PortMapping> = []
        for item in items(of: service.keys["ports"]) {
            for var mapping in attempt({ try mappings(item) }) ?? [] where seen.insert(mapping).inserted {
                if !mapping.isLoopback {
                    publish(mapping, from: item)
                } else if hasRoutes {
                    warn(
                        item,
                        "gets a free port at the node's address in place of loopback, so that the ingress nodes reach it"
                    )
                    mapping.published = nil
                    publish(mapping, from: item)
                } else {
                    warn(
                        item,
                        "is not published, because a node's loopback is not yours; only the other services reach it")
                    exposed[service.name]?.insert(mapping.port)
                }
            }
        }
        for item in items(of: service.keys["expose"]) {
            for mapping in attempt({ try PortMapping.parse(string(item), at: item.place, isExposed: true) }) ?? [] {
                exposed[service.name]?.insert(mapping.port)
                // A route needs a port at the node's address.
                if hasRoutes, names.isEmpty { publish(mapping, from: item) }
            }
        }
    }

    private func mappings(_ item: Element) throws -> [PortMapping] {
        try variables.spend(512, at: item.place)
        guard item.isMap else { return try PortMapping.parse(string(item), at: item.place) }
        let keys = try keys(of: item, .port)
        let texts = try keys.mapValues(string)
        let short =
            "\(texts["host_ip"] ?? ""):\(texts["published"] ?? ""):\(texts["target"] ?? "")/\(texts["protocol"] ?? "tcp")"
        var mappings = try PortMapping.parse(short, at: item.place)
        if mappings.count == 1 { mappings[0].name = texts["name"].map(Self.ownName) }
        return mappings
    }

    private func readNetworks(of service: Service) throws {
        guard let list = service.keys["networks"], !list.isIdle else {
            networks[service.name] = ["default"]
            return
        }
        let entries = list.isMap ? try list.entries() : try list.items().map { (key: try string($0), value: $0) }
        networks[service.name] = Set(entries.map(\.key))
        for (name, use) in entries {
            if name != "default" { _ = try declaration(of: name, in: "networks", usedAt: use) }
            guard list.isMap else { continue }
            let keys = try keys(of: use, .networkUse)
            for alias in try keys["aliases"]?.items() ?? [] {
                aliases[service.name, default: []].append((try string(alias), alias.place))
            }
        }
    }

    /// Checks the networks in use.
    func checkNetworks() {
        for name in Set(networks.values.joined()).sorted() {
            guard let network = declarations["networks"]?[name] else { continue }
            attempt {
                let keys = try keys(of: network, .network)
                if let driver = keys["driver"], !["bridge", "overlay"].contains(try string(driver)) {
                    throw driver.error("cannot be kept; remove it, and the services get a bridge on each node")
                }
            }
        }
    }

    /// Writes the networks, the aliases and the exposed ports, when all services are read.
    func writeNames(of active: [Service]) {
        guard needsNames else {
            for service in active { warnOfLostNames(of: service) }
            return writePortsForRoutes(of: active)
        }
        for service in active { writeNetworks(of: service) }
        var owners: [String: String] = [:]
        for service in active {
            var seen: Set = [service.component]
            let all = aliases[service.name] ?? []
            for alias in all.map(\.name) + [service.component] { owners[alias.lowercased()] = service.name }
            let further = all.filter { !$0.name.isEmpty && seen.insert($0.name.lowercased()).inserted }
            guard let last = further.last else { continue }
            let origin = Element(content: .null, place: last.origin)
            set("aliases", to: .list(further.map { .init($0.name) }), of: service, from: origin)
        }
        for (host, port) in calledAddresses {
            if let owner = owners[host.lowercased()] { exposed[owner]?.insert(NetworkPort(port)) }
        }
        for service in active {
            guard let ports = exposed[service.name], !ports.isEmpty else { continue }
            let origin = service.keys["expose"] ?? Element(content: .null, place: service.place)
            set("expose", to: .list(ports.sorted().map { .text($0.description) }), of: service, from: origin)
        }
    }

    /// Without names, a container finds only its component's name and its `hostname`.
    private func warnOfLostNames(of service: Service) {
        // Docker gives no names on the host's network either.
        guard exposed[service.name] != nil else { return }
        let hostname: String? = try? service.keys["hostname"].map(string)
        let known: [String] = ["", service.component, hostname?.lowercased() ?? ""]
        // The names that follow from the service's own are not written in the file.
        for (name, origin) in aliases[service.name] ?? []
        where origin.path != service.place.path && !known.contains(name.lowercased()) {
            warn(at: origin, "has no effect without names; write `x-megam: {names: true}` at the top to call it so")
        }
        // Warn if the service's own name occurs as `HOST:PORT`. That name resolves to loopback here, so a server that
        // listens on it cannot be reached through its published ports.
        if let ports = service.keys["ports"], hostname?.lowercased() != service.component,
            let (host, port) = calledAddresses.first(where: { $0.0.lowercased() == service.component })
        {
            warn(
                ports,
                "reach no listener at \(host):\(port), because a single service's name leads to its loopback; "
                    + "if it listens there, write `x-megam: {names: true, own-addresses: true}` at the top")
        }
    }

    /// Earlier releases kept no networks. A file that they have read is on none, so that no port opens across its networks.
    private func writeNetworks(of service: Service) {
        guard exposed[service.name] != nil, service.keys["x-megam"]?["network"] == nil,
            service.keys["x-megam"]?["networks"] == nil
        else { return }
        let names = around.isThirdReading ? networks[service.name, default: []].sorted() : []
        guard names != ComponentSpecification.usualNetworks else { return }
        let origin = service.keys["networks"] ?? Element(content: .null, place: service.place)
        set("networks", to: .list(names.map { .init($0) }), of: service, from: origin)
    }

    /// Without names no service calls an exposed port, but a route that is added later may lead to it.
    private func writePortsForRoutes(of active: [Service]) {
        for service in active where around.isThirdReading {
            // Skip a service with `routes`, which has a published port already, and one with its own `network`, which may
            // not allow `expose`.
            let own = service.keys["x-megam"]
            guard own?["routes"] == nil, own?["network"] == nil, let origin = service.keys["expose"],
                let ports = exposed[service.name]
            else { continue }
            let routable = ports.filter { !$0.isUDP }.sorted().prefix(ComponentSpecification.maximumParts)
            guard !routable.isEmpty else { continue }
            set("expose", to: .list(routable.map { .text($0.description) }), of: service, from: origin)
        }
    }

    /// Records each `HOST:PORT` in a value, so that the port is exposed on the service of that name. Nodes that cannot route
    /// to each other's containers yet forward only declared ports.
    func noteAddresses(in text: Text) {
        let words = text.string.unicodeScalars.split { !Template.isInName($0) && !".-:".unicodeScalars.contains($0) }
        for word in words {
            let parts = word.split(separator: ":").map { String($0) }
            for (host, port) in zip(parts, parts.dropFirst()) { noteAddress(host: host, port: port) }
        }
    }

    func noteAddress(host: String, port: String) {
        if let number = UInt16(port), number > 0 { calledAddresses.append((host, Int(number))) }
    }
}
