/// Reads interfaces, operations and artifacts, which types and templates write alike.
extension TypeCatalog {
    /// How to treat an operation that the interface does not have yet.
    enum NewOperations { case declared, tolerated, refused }

    func refine(
        _ interfaces: inout [String: InterfaceDefinition], by section: Element?, inTemplate: Bool, isLenient: Bool
    ) {
        for (key, value) in report.named(section, as: .map) {
            let known = interfaceName(key, among: interfaces)
            var interface = known.flatMap { interfaces[$0] } ?? InterfaceDefinition()
            let written = value.text == nil ? value["type"] : value
            if let type = type(.interface, written) ?? (known == nil ? find(.interface, key) : nil) {
                let declared = type.members.interface
                interface.type = type
                interface.inputs.merge(declared.inputs) { own, _ in own }
                interface.operations.merge(declared.operations) { own, new in
                    own.primary == nil && own.inputs.isEmpty ? new : own
                }
                interface.notifications.merge(declared.notifications) { own, _ in own }
            } else if known == nil, written == nil, !isLenient {
                if inTemplate || report.nearest(to: key.name, among: interfaces.keys) != nil {
                    report.error(key, report.unknown("interface", key.name, among: interfaces.keys))
                } else {
                    report.warn(key, "should name its interface type")
                }
            }
            let isOpen = isLenient || (interface.type?.isIncomplete ?? (known == nil || !inTemplate))
            if value.text == nil {
                refine(&interface, by: value, newOperations: isOpen ? .declared : inTemplate ? .refused : .tolerated)
            }
            interfaces[known ?? key.name] = interface
        }
    }

    /// Real files also call an interface by its type, or write it in lower case.
    func interfaceName(_ written: Element, among interfaces: [String: InterfaceDefinition]) -> String? {
        if interfaces[written.name] != nil { return written.name }
        guard report.spend(interfaces.count, at: written) else { return nil }
        let type = find(.interface, written)
        return interfaces.filter { name, interface in
            name.lowercased() == written.name.lowercased() || type.map { interface.type?.isA($0) == true } == true
        }.keys.min()
    }

    func refine(_ interface: inout InterfaceDefinition, by element: Element, newOperations: NewOperations) {
        guard
            report.spend(
                interface.operations.count + interface.inputs.count + interface.notifications.count, at: element)
        else { return }
        let keys = TypeKind.interface.keys + ["type"]
        refine(parameters: &interface.inputs, by: element["inputs"])
        // Version 1.3 moved the operations under a key of their own, but many of its files keep the older form.
        let direct = report.entries(element).filter { !keys.contains($0.key.name) && !$0.key.isExtension }
        // Where new operations are tolerated, look for misspellings only among the interface type's own names. Two added
        // operations may have similar names on purpose.
        let declared = newOperations == .tolerated ? interface.type?.members.interface : nil
        let known = Array((declared ?? interface).operations.keys)
        for (key, value) in report.unique(direct + report.named(element["operations"], as: .map)) {
            if interface.operations[key.name] == nil, newOperations != .declared {
                let near = report.nearest(to: key.name, among: known + keys)
                if newOperations == .refused || near.map({ abs($0.count - key.name.count) <= 1 }) == true {
                    report.error(
                        key, report.unknown("operation", key.name, among: near.map { [$0] } ?? known),
                        see: [interface.type?.element])
                    continue
                }
                report.warn(key, "the interface's type does not declare this operation")
            }
            interface.operations[key.name] = operation(value, refining: interface.operations[key.name])
        }
        for (key, value) in report.named(element["notifications"], as: .map) {
            interface.notifications[key.name] = operation(value, refining: interface.notifications[key.name])
            if interface.notifications[key.name]?.primary != nil {
                report.warn(key, "notifications are never delivered here")
            }
        }
    }

    private func operation(_ element: Element, refining inherited: OperationDefinition?) -> OperationDefinition {
        let fields = report.fields(
            element, ["description", "implementation", "inputs", "outputs"], short: "implementation")
        var operation = inherited ?? OperationDefinition()
        refine(parameters: &operation.inputs, by: fields["inputs"])
        for (key, value) in report.named(fields["outputs"], as: .map) {
            // An output with a definition in place of a mapping is stored in no attribute.
            operation.outputs[key.name] = value.isMap ? value["mapping"] : value.nonNull
        }
        if let implementation = fields["implementation"] { readImplementation(implementation, into: &operation) }
        return operation
    }

    func readImplementation(_ element: Element, into operation: inout OperationDefinition) {
        guard element["file"] == nil else {
            report.warn(element, "the artifact belongs under primary")
            (operation.primary, operation.dependencies) = (artifact(element), [])
            return
        }
        let fields = report.fields(element, ["primary", "dependencies", "timeout", "operation_host"], short: "primary")
        if let primary = fields["primary"] { (operation.primary, operation.dependencies) = (artifact(primary), []) }
        if let list = fields["dependencies"] { operation.dependencies = report.list(list).compactMap(artifact) }
        operation.timeoutSeconds = report.count(fields["timeout"]) ?? operation.timeoutSeconds
        operation.host = operationHost(fields["operation_host"]) ?? operation.host
    }

    func operationHost(_ element: Element?) -> String? {
        report.choice(element, "operation host", ["SELF", "HOST", "SOURCE", "TARGET", "ORCHESTRATOR"])
    }

    func refine(_ artifacts: inout [String: ArtifactDefinition], by section: Element?) {
        for (key, value) in report.named(section, as: .map) {
            let inherited = artifacts[key.name]
            // A refinement with a file of its own is another artifact, with no checksum or repository in common.
            let keepsFile =
                value.isNull || (value.isMap && value["file"]?.nonNull == nil && value.onlyEntry?.value["file"] == nil)
            var new = artifact(value, refining: keepsFile ? inherited : nil)
            if new?.type == nil { new?.type = inherited?.type }
            artifacts[key.name] = new
        }
    }

    private func artifact(_ element: Element) -> ArtifactDefinition? { artifact(element, refining: nil) }

    private func artifact(_ element: Element, refining inherited: ArtifactDefinition?) -> ArtifactDefinition? {
        let keys = [
            "type", "file", "repository", "description", "deploy_path", "artifact_version", "version", "checksum",
            "checksum_algorithm", "properties",
        ]
        // An artifact within an implementation may have a name before it.
        let definition = element.onlyEntry.flatMap { $0.value["file"] == nil ? nil : $0.value } ?? element
        var fields = report.fields(definition, keys, short: "file", required: inherited == nil ? ["file"] : [])
        if let inherited { fields.inherit(from: inherited.fields) }
        let type = type(.artifact, fields["type"])
        let repository = fields["repository"].map { name in
            if let url = repositories[name.name] { return url }
            report.error(name, report.unknown("repository", name.name, among: repositories.keys))
            return ""
        }
        guard let file = fields["file"], Function(file) != nil || report.text(file)?.isEmpty == false else {
            return nil
        }
        return ArtifactDefinition(file: file, type: type, repository: repository, fields: fields)
    }
}
