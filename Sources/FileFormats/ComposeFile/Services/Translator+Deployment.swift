/// Translates how many instances run, with which resources, when they restart, and in which order they start.
extension Translator {
    func readDeployment(of service: Service) {
        let deploy = attempt { try service.keys["deploy"].map { try keys(of: $0, .deploy) } ?? [:] } ?? [:]
        attempt {
            if let mode = deploy["mode"], try string(mode) != "replicated" {
                throw mode.error("cannot be kept; write `replicas`, and a policy `apart: node` in x-megam")
            }
        }
        if let count = prefer(deploy["replicas"], to: service.keys["scale"]) {
            attempt {
                _ = try number(count)
                set("count", to: .init(try text(count)), of: service, from: count)
            }
        }
        attempt { try readResources(deploy["resources"], of: service) }
        attempt { try readRestart(deploy["restart_policy"], of: service) }
        attempt { try deploy["update_config"].map { try readUpdate($0, of: service) } }
    }

    /// Returns the value under `deploy`, or else the service's own key of the same meaning.
    private func prefer(_ value: Element?, to other: Element?) -> Element? {
        if let value, let other, (try? value.written()) != (try? other.written()) {
            warn(other, "has no effect beside \(value.place.path); remove one")
        }
        return value ?? other
    }

    /// Returns 1 if the number cannot be read.
    func replicas(of service: Service) -> Int {
        (try? (service.keys["deploy"]?["replicas"] ?? service.keys["scale"]).map(number)) ?? 1
    }

    private func readUpdate(_ element: Element, of service: Service) throws {
        let keys = try keys(of: element, .update)
        if let order = keys["order"] { set("update", "order", to: .init(try string(order)), of: service, from: order) }
        if let count = keys["parallelism"], case let number = try number(count) {
            // 0 stands for all at once.
            set(
                "update", "max-unavailable", to: .text("\(number == 0 ? 1_000 : min(number, 1_000))"), of: service,
                from: count)
        }
        if let time = keys["monitor"] {
            set("update", "stable-for", to: duration(milliseconds: try milliseconds(time)), of: service, from: time)
        }
    }

    private func readResources(_ element: Element?, of service: Service) throws {
        let groups = try element.map { try keys(of: $0, .resources) } ?? [:]
        for (group, field, shortKey) in [
            ("limits", "limits", "mem_limit"), ("reservations", "requirements", "mem_reservation"),
        ] {
            let keys = try groups[group].map { try self.keys(of: $0, .resourceGroup) } ?? [:]
            if let cores = prefer(keys["cpus"], to: group == "limits" ? service.keys["cpus"] : nil) {
                set(field, "cores", to: .init(try string(cores)), of: service, from: cores)
            }
            if let pids = keys["pids"], let limit = try pidsLimit(pids) {
                _ = prefer(pids, to: service.keys["pids_limit"])
                set("options", "pids-limit", to: limit, of: service, from: pids)
            }
            if let memory = prefer(keys["memory"], to: service.keys[shortKey]) {
                set(field, "memory", to: try size(memory), of: service, from: memory)
            }
        }
        // Docker reads 0 as its default.
        if let memory = service.keys["shm_size"], try string(memory) != "0" {
            set("shm-size", to: try size(memory), of: service, from: memory)
        }
    }

    /// Compose restarts nothing unless it is told to, and then without a limit.
    private func readRestart(_ policy: Element?, of service: Service) throws {
        var (when, attempts) = ("never", 0)
        let origin = policy ?? service.keys["restart"] ?? Element(content: .null, place: service.place)
        if let policy {
            let keys = try keys(of: policy, .restartPolicy)
            let condition = try keys["condition"].map(string) ?? "any"
            guard let word = ["none": "never", "on-failure": "on-failure", "any": "always"][condition] else {
                throw policy.error("its condition must be none, on-failure or any")
            }
            when = word
            attempts = try keys["max_attempts"].map(number) ?? 0
            if let limit = keys["max_attempts"], attempts > 0, word != "on-failure" {
                warn(limit, "has no effect; it counts only with the condition on-failure")
            }
        } else if let restart = service.keys["restart"] {
            let parts = try string(restart).split(separator: ":", maxSplits: 1).map(String.init)
            let words = [
                "no": "never", "false": "never", "always": "always", "unless-stopped": "always",
                "on-failure": "on-failure",
            ]
            guard let word = words[parts.first ?? "no"], let limit = parts.count == 2 ? UInt16(parts[1]) : 0 else {
                throw restart.error("must be no, always, unless-stopped, on-failure or on-failure:NUMBER")
            }
            (when, attempts) = (word, Int(limit))
        }
        guard when == "on-failure" else {
            if when == "never" { set("restart", to: .text(when), of: service, from: origin) }
            return
        }
        set("restart", "when", to: .text(when), of: service, from: origin)
        set("restart", "attempts", to: .text("\(attempts == 0 ? 1_000_000 : attempts)"), of: service, from: origin)
    }

    /// - Parameter all: the names of all services, also of the inactive ones.
    func readDependencies(of service: Service, among all: Set<String>) {
        var (awaited, onlyStarted): ([String], [String]) = ([], [])
        func depend(on name: String, _ details: Element, _ keys: Keys) throws {
            guard let other = services[name] else {
                if try truth(keys["required"]) == false { return }
                throw details.error(
                    all.contains(name)
                        ? "\(name) is not active; add its profile to COMPOSE_PROFILES"
                        : "there is no service \"\(name)\"")
            }
            let isNew = !awaited.contains(other.component)
            if isNew { awaited.append(other.component) }
            switch try keys["condition"].map(string) ?? "service_started" {
            case "service_started": if isNew { onlyStarted.append(other.component) }
            case "service_completed_successfully":
                guard !["always", "unless-stopped"].contains(try other.keys["restart"].map(string)) else {
                    throw details.error("\(name) never completes, because it is always restarted; remove its `restart`")
                }
                set("kind", to: .text("job"), of: other, from: details)
            case "service_healthy": break
            default:
                throw details.error(
                    "its condition must be service_started, service_healthy or service_completed_successfully")
            }
            if let required = keys["required"], (try? truth(required)) == false, !onlyStarted.contains(other.component)
            {
                warn(
                    required, "has no effect on an active service; \(service.name) waits for \(name) even if that fails"
                )
            }
            if let restart = keys["restart"], try truth(restart) == true {
                warn(restart, "has no effect; \(service.name) runs on while \(name) is replaced")
            }
        }
        if let list = service.keys["depends_on"] {
            let entries = attempt {
                list.isMap ? try list.entries() : try list.items().map { (key: try string($0), value: $0) }
            }
            for (name, details) in entries ?? [] {
                attempt {
                    try depend(on: name, details, list.isMap ? keys(of: details, .dependency) : [:])
                }
            }
        }
        for link in items(of: service.keys["links"]) {
            attempt {
                let parts = try string(link).split(separator: ":", maxSplits: 1).map(String.init)
                try depend(on: parts.first ?? "", link, [:])
                if parts.count == 2 { aliases[parts[0], default: []].append((parts[1], link.place)) }
            }
        }
        // A service depends on those that its `volumes_from` names. For files kept by release 0.4 or older, this holds only
        // if the named service has an unnamed volume, which its image fills.
        for name in lenderNames(of: service) where around.isThirdReading || ownersOfUnnamed.contains(name) {
            guard name != service.name, services[name] != nil, let list = service.keys["volumes_from"] else { continue }
            // Nothing can wait for a service with a schedule.
            if services[name]?.keys["x-megam"]?["schedule"] != nil, !ownersOfUnnamed.contains(name) { continue }
            attempt { try depend(on: name, list, [:]) }
        }
        let origin = service.keys["depends_on"] ?? service.keys["links"] ?? service.keys["volumes_from"]
        guard !awaited.isEmpty, let origin else { return }
        set("depends-on", to: .list(awaited.map(OwnForm.Value.text)), of: service, from: origin)
        guard !onlyStarted.isEmpty, !around.isFirstReading else { return }
        set("only-started", to: .list(onlyStarted.map(OwnForm.Value.text)), of: service, from: origin)
    }
}
