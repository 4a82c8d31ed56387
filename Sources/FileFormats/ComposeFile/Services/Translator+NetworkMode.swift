/// Translates the values of `network_mode` that leave a service without a bridge of its own.
extension Translator {
    /// Reads `none`, `service:NAME` and `container:NAME`. Returns false for any other mode.
    func readSharedOrNoNetwork(_ word: String, at mode: Element, of service: Service) -> Bool {
        guard word == "none" || word.hasPrefix("service:") || word.hasPrefix("container:") else { return false }
        func present(_ key: String) -> Element? { service.keys[key].flatMap { $0.isIdle ? nil : $0 } }
        if let networks = present("networks") { note(networks.error("does not go with `network_mode`; remove one")) }
        let ports = ["ports", "expose"].compactMap(present)
        guard word != "none" else {
            for list in ports { warn(list, "has no effect without a network, as in Compose") }
            set("network", to: .text("none"), of: service, from: mode)
            return true
        }
        guard let owner = attempt({ try networkOwner(word, at: mode) }) else { return true }
        for list in ports {
            note(list.error("belongs to \(owner.name), whose network this service shares; move it there"))
        }
        set("network", to: .text("component:\(owner.component)"), of: service, from: mode)
        return true
    }

    private func networkOwner(_ word: String, at mode: Element) throws -> Service {
        let name = String(word.drop { $0 != ":" }.dropFirst())
        if word.hasPrefix("service:") {
            if let owner = services[name] { return owner }
            throw mode.error("there is no active service \"\(name)\"; add it, or add its profile to COMPOSE_PROFILES")
        }
        let named = services.values.filter { (try? $0.keys["container_name"].map(string)) == name }
        if let owner = named.min(by: { $0.name < $1.name }) { return owner }
        throw mode.error("cannot be kept; move that container into this file, and write service:NAME")
    }
}
