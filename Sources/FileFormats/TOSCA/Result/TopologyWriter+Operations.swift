import TOSCAModel

extension TopologyWriter {
    /// Must come before any value is evaluated: `get_attribute` folds a property only if no output is stored in it.
    func declareOutputTargets(in graph: Graph) {
        for instance in (graph.nodes as [Instance]) + graph.links where !report.isExhausted {
            for interface in instance.interfaces.values {
                for operation in [interface.operations, interface.notifications].flatMap(\.values)
                where report.spend(1 + operation.outputs.count, at: instance.element) {
                    for mapping in operation.outputs.values { _ = evaluator.outputTarget(mapping, in: instance.scope) }
                }
            }
        }
    }

    /// An implementation may name one of `artifacts` in place of a file.
    func operations(of instance: Instance, artifacts: [String: Topology.Artifact] = [:]) -> [Topology.Operation] {
        let scope = instance.scope
        func file(_ definition: ArtifactDefinition) -> Topology.Artifact {
            artifacts[definition.file.name] ?? artifact(definition, in: scope)
        }
        var operations: [Topology.Operation] = []
        for (interfaceName, interface) in instance.interfaces.byName
        where report.spend(interface.operations.count, at: instance.element) {
            let shared = values(of: interface.inputs, in: scope)
            for (name, definition) in interface.operations.filter({ $1.primary != nil || !$1.inputs.isEmpty }).byName {
                guard
                    report.spend(
                        interface.inputs.count + definition.inputs.count + definition.dependencies.count,
                        at: instance.element)
                else { break }
                var own = definition.inputs
                for (name, input) in own where input.schema.element == nil {
                    own[name]?.schema = interface.inputs[name]?.schema ?? input.schema
                }
                // The operation's definition also holds for a value that the interface gives.
                for (name, input) in own where input.value == nil { own[name]?.value = interface.inputs[name]?.value }
                let inputs = shared.merging(values(of: own, in: scope)) { $1 }
                guard let primary = definition.primary else { continue }
                var operation = Topology.Operation(interface: interfaceName, name: name, implementation: file(primary))
                operation.dependencies = definition.dependencies.map(file)
                operation.inputs = inputs
                operation.outputs = definition.outputs.compactMapValues { evaluator.outputTarget($0, in: scope) }
                (operation.timeoutSeconds, operation.host) = (definition.timeoutSeconds, definition.host)
                operations.append(operation)
                for (name, input) in interface.inputs.merging(own, uniquingKeysWith: { $1 })
                where input.isRequired && inputs[name] == nil {
                    report.warn(input.element, "\(instance.name) gives no value to this required input")
                }
            }
        }
        return operations
    }

    func values(of parameters: [String: PropertyDefinition], in scope: Scope) -> [String: Term] {
        var values: [String: Term] = [:]
        for (name, parameter) in parameters.byName
        where report.spend(1, at: parameter.element) && parameter.value != nil {
            values[name] = evaluator.value(of: Slot(parameter, in: scope)) ?? .null
        }
        return values
    }

    func artifact(_ definition: ArtifactDefinition, in scope: Scope) -> Topology.Artifact {
        func text(_ element: Element?) -> String? {
            guard let element, let value = evaluator.value(of: element, as: Schema(primitive: .string), in: scope)
            else { return nil }
            if value.unknowns.contains(where: { if case .input = $0 { false } else { true } }) {
                report.error(element, "must be known before the launch; use an input or a property")
            }
            return value.scalarText
        }
        let (written, origin) = (text(definition.file), definition.file.place.file)
        var artifact = Topology.Artifact(file: written ?? "", at: definition.file.position)
        let ending = artifact.file.split(separator: ".").dropFirst().last?.lowercased() ?? ""
        let type = definition.type ?? artifactTypes[ending] ?? catalog.standard(.artifact, "tosca.artifacts.File")
        artifact.type = type?.ancestry ?? Ancestry()
        artifact.repository = definition.repository
        artifact.isRemote = definition.repository != nil || TemplateFiles.isRemote(artifact.file)
        if !artifact.isRemote {
            let path = written.flatMap { files.find($0, from: origin) }
            (artifact.file, artifact.isMissing) = (path ?? artifact.file, path == nil)
            // The `file` of an image is usually its name in a registry.
            if let written, path == nil, !artifact.type.isA("tosca.artifacts.Deployment.Image") {
                report.warn(definition.file, files.absence(of: written, from: origin, report: report))
            }
        }
        artifact.deployPath = text(definition.fields["deploy_path"])
        artifact.checksum = text(definition.fields["checksum"])
        artifact.checksumAlgorithm = text(definition.fields["checksum_algorithm"])
        let given = definition.fields["properties"] ?? Element(.map([]), at: definition.file.place)
        if case .map(let properties) = evaluator.value(of: given, as: Schema(dataType: definition.type), in: scope) {
            artifact.properties = properties
        }
        return artifact
    }
}
