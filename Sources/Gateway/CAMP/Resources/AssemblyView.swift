import LaunchModel
import Operations

/// An assembly as CAMP's resources: itself, its components, and their operations and sensors.
struct AssemblyView {
    private typealias Sensor = (name: String, type: String, value: JSONTree?)

    let detail: AssemblyDetail
    let origin: Origin?
    let time: Timestamp

    private var path: String { "\(CAMP.assembliesPath)/\(detail.name)" }

    var assembly: Resource {
        let isEarly = [.initializing, .initialized, .bootstrapped].contains(detail.state?.state ?? .initializing)
        let isNew = isEarly && detail.revision == 1 && detail.wanted?.generation == 1
        let skew = detail.wanted?.state == .destroyed ? "DESTROYING" : isNew ? "CREATING" : "NONE"
        return Resource(detail.specification, origin: origin, skew: skew)
    }

    func resource(below rest: String) throws -> Resource {
        let names = rest.split(separator: "/")
        let component =
            names.count >= 2 && names[0] == "components" ? detail.specification.component(String(names[1])) : nil
        return try (component.map(resources(of:)) ?? ownResources).byPath.resource(at: "\(path)/\(rest)")
    }

    private var ownResources: [Resource] {
        let sensors: [Sensor] = [
            ("state", "String", .text((detail.state?.state ?? .initializing).rawValue)),
            ("reason", "String", detail.state?.reason.map(JSONTree.text)),
            ("revision", "Number", .whole(Int64(detail.revision))),
            ("outputs", "Object", .object((detail.outputs ?? [:]).mapValues(JSONTree.text))),
        ]
        return controls(of: path, Operation.allCases.filter { !$0.isOfComponent }, sensors)
    }

    private func resources(of component: ComponentSpecification) -> [Resource] {
        let own = "\(path)/components/\(component.name)"
        let instances = detail.instances.filter { $0.instance.component == component.name }
        let running = instances.filter { $0.state == "running" }
        let related = Set(component.dependsOn + (component.binds ?? []).map(\.component)).sorted()
        let resource = Resource(
            .component, at: own,
            [
                "assemblies": .links([Link(path: path, name: detail.name)]),
                "service": .uri(component.kind.servicePath),
                "status": .text(status(of: Set(instances.map(\.state)))),
                "external_management_resource": .uri("/v2/assemblies/\(detail.name)"),
                "related_components": .links(related.map { Link(path: "\(path)/components/\($0)", name: $0) }),
                "operations_uri": .uri("\(own)/operations"), "sensors_uri": .uri("\(own)/sensors"),
            ])
        let addresses = running.flatMap { ($0.addresses ?? [:]).values }.sorted()
        let sensors: [Sensor] = [
            ("count", "Number", .whole(Int64(detail.counts[component.name] ?? component.count))),
            ("running", "Number", .whole(Int64(running.count))),
            ("addresses", "String[]", .array(addresses.map(JSONTree.text))),
        ]
        return [resource] + controls(of: own, Operation.allCases.filter(\.isOfComponent), sensors)
    }

    /// Sums up the states of a component's instances.
    private func status(of states: Set<String>) -> String {
        if states == ["completed"] { return "COMPLETED" }
        if states.isEmpty || detail.state?.state == .stopped { return "STOPPED" }
        if detail.wanted?.state != .running { return "STOPPING" }
        if states.isSubset(of: ["running", "lingering", "completed"]) { return "RUNNING" }
        let isStuck = detail.state?.state == .preerror || detail.state?.state == .posterror
        return isStuck || !states.isDisjoint(with: ["failed", "unhealthy", "lost"]) ? "ERROR" : "STARTING"
    }

    private func controls(of target: String, _ operations: [Operation], _ sensors: [Sensor]) -> [Resource] {
        let common: [String: Resource.Value] = ["documentation": Description.standard, "target_resource": .uri(target)]
        let operations = operations.map { operation in
            var resource = Resource(
                .operation, at: "\(target)/operations/\(operation)", about: operation.summary, common)
            if operation.parameter != nil {
                resource["parameter_definitions_uri"] = .uri(Description.parametersPath(operation.rawValue))
            }
            return resource
        }
        let sensors = sensors.map { sensor in
            var resource = Resource(.sensor, at: "\(target)/sensors/\(sensor.name)", common)
            resource["sensor_type"] = .text(sensor.type)
            resource["value"] = sensor.value.map(Resource.Value.json)
            resource["timestamp"] = .text(time.description)
            return resource
        }
        return Resource.collection(.operations, at: "\(target)/operations", of: operations, target: target)
            + Resource.collection(.sensors, at: "\(target)/sensors", of: sensors, target: target)
    }
}

extension Resource {
    init(_ specification: AssemblySpecification, origin: Origin?, skew: String) {
        let path = "\(CAMP.assembliesPath)/\(specification.name)"
        self.init(
            .assembly, at: path,
            [
                "components": .links(
                    specification.components.map { Link(path: "\(path)/components/\($0.name)", name: $0.name) }),
                "operations_uri": .uri("\(path)/operations"), "sensors_uri": .uri("\(path)/sensors"),
                "representation_skew": .text(skew),
            ])
        guard let origin else { return }
        describe(by: origin.labels)
        self["plan_uri"] = origin.plan.map { .uri("\(CAMP.plansPath)/\($0)") }
    }
}
