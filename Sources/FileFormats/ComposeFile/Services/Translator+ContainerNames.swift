import LaunchModel

/// Gives a service the name that Compose gives its container, such as `shop-db-1`.
extension Translator {
    /// Call it when all other names are read, because those come first.
    func addContainerNames(of active: [Service]) {
        guard around.isThirdReading, let project = variables.projectName else { return }
        var taken = Set(active.map(\.component) + aliases.values.joined().map { $0.name.lowercased() })
        // An alias leads to all replicas, while such a name must lead to one.
        for service in active where service.keys["container_name"] == nil && replicas(of: service) == 1 {
            // A service in another one's network, or in none, has no names.
            guard aliases[service.name] != nil else { continue }
            let name = "\(project)-\(service.name)-1"
            guard Names.isHostName(name), taken.insert(name.lowercased()).inserted else { continue }
            // Insert the name first. An error about the aliases points at the last alias, which should be one that is
            // written in the file.
            aliases[service.name, default: []].insert((name, service.place), at: 0)
        }
    }
}
