import LaunchModel
import YAMLInput

/// The values of a component's `kind`. A job runs as a container if it has an image, and otherwise as a process.
private enum WrittenKind: String, CaseIterable { case process, container, job }

extension FileReader {
    /// All components, in the order of the file.
    func components(_ field: Field) throws(AssemblyFileError) -> [ComponentSpecification] {
        var components: [ComponentSpecification] = []
        for (name, component) in try entries(of: field) {
            if let text = Names.complaint(about: name) { throw complaint(at: component.mark, "components", text) }
            components.append(try self.component(name, component))
        }
        return components
    }

    private func component(_ name: String, _ field: Field) throws(AssemblyFileError) -> ComponentSpecification {
        let fields =
            field.isNull
            ? [:]
            : try self.fields(
                of: field.node, path: field.path,
                known: [
                    "kind", "command", "arguments", "env", "working-directory", "user", "count", "restart",
                    "requirements", "depends-on", "on-disconnect", "ready-after", "stop-grace",
                    "stop-signal", "schedule", "only-started",
                ] + Self.partNames)
        let hasImage = fields["image"]?.isNull == false || fields["build"]?.isNull == false
        let written = try choice(fields["kind"], WrittenKind.self)
        let kind: ComponentSpecification.Kind =
            switch written {
            case .process: .process
            case .container: .container
            case .job, nil: hasImage ? .container : .process
            }
        // A container without a command keeps its image's entry point.
        var words = [""]
        if let command = fields["command"], !command.isNull {
            words = try self.words(of: command)
        } else if kind == .process, !hasImage {
            throw complaint(
                at: field.mark, "\(field.path).command",
                "is missing; write the program and its arguments, such as `command: [/usr/bin/env, date]`")
        }
        if let arguments = fields["arguments"] {
            for argument in try elements(of: arguments) { words.append(try text(argument)) }
        }
        let plain = ComponentSpecification(name: name, command: words[0])
        var dependsOn: [String] = []
        if let field = fields["depends-on"] {
            for dependency in try elements(of: field) { dependsOn.append(try text(dependency)) }
        }
        var component = ComponentSpecification(
            name: name, kind: kind, command: words[0],
            arguments: Array(words.dropFirst()),
            workingDirectory: try optionalText(fields["working-directory"]), user: try optionalText(fields["user"]),
            count: try quantity(fields["count"], Quantity.wholeNumber) ?? plain.count,
            restart: try restart(fields["restart"], default: written == .job ? .never : .always),
            requirements: try requirements(fields["requirements"]),
            dependsOn: dependsOn, onDisconnect: try choice(fields["on-disconnect"]) ?? plain.onDisconnect,
            readyAfterMilliseconds: try quantity(fields["ready-after"], Quantity.duration)
                ?? plain.readyAfterMilliseconds,
            stopGraceMilliseconds: try quantity(fields["stop-grace"], Quantity.duration)
                ?? plain.stopGraceMilliseconds,
            stopSignal: try optionalText(fields["stop-signal"]).flatMap(StopSignal.stored))
        // Without a stop signal a container gets its image's, so SIGTERM must be stored too.
        if kind == .container, try optionalText(fields["stop-signal"]) != nil, component.stopSignal == nil {
            component.stopSignal = "SIGTERM"
        }
        component.awaitsStartOf = try textList(fields["only-started"])
        if written == .job { component.isJob = true }
        component.schedule = try jobSchedule(fields["schedule"])
        try readParts(fields, into: &component)
        return component
    }

    /// A command's program and arguments; at least one word.
    func words(of field: Field) throws(AssemblyFileError) -> [String] {
        var words: [String] = []
        if case .sequence = field.node {
            for word in try elements(of: field) { words.append(try text(word)) }
        } else {
            let text = try literalText(field)
            let split: [String]
            do { split = try CommandText.split(text) } catch { throw complaint(about: field, error.text) }
            for word in split { words.append(try substitute(word, for: field)) }
        }
        guard !words.isEmpty else {
            throw complaint(about: field, "a process needs a command to run, such as [/usr/bin/env, date]")
        }
        return words
    }

    /// `restart: never`, or a mapping.
    private func restart(_ field: Field?, default when: RestartPolicy.When) throws(AssemblyFileError) -> RestartPolicy {
        var policy = RestartPolicy(when: when)
        guard let field, !field.isNull else { return policy }
        guard case .mapping = field.node else {
            policy.when = try choice(field) ?? policy.when
            return policy
        }
        let fields = try self.fields(of: field.node, path: field.path, known: ["when", "attempts", "backoff"])
        // A job that is given attempts is meant to be tried again.
        if when == .never, fields["attempts"]?.isNull == false { policy.when = .onFailure }
        policy.when = try choice(fields["when"]) ?? policy.when
        if let attempts = try quantity(fields["attempts"], Quantity.wholeNumber) {
            policy.attempts = attempts
            policy.hasOwnLimit = true
        }
        policy.backoffMilliseconds = try quantity(fields["backoff"], Quantity.duration) ?? policy.backoffMilliseconds
        return policy
    }

    private func requirements(_ field: Field?) throws(AssemblyFileError) -> Requirements {
        guard let field, !field.isNull else { return Requirements() }
        let fields = try self.fields(
            of: field.node, path: field.path, known: ["cores", "memory", "zone", "labels", "machine"])
        var requirements = Requirements(
            resources: Resources(
                millicores: try quantity(fields["cores"], Quantity.cores) ?? 0,
                memoryBytes: try quantity(fields["memory"], Quantity.bytes) ?? 0),
            zone: try optionalText(fields["zone"]), labels: try texts(fields["labels"]))
        requirements.machine = try optionalText(fields["machine"])
        return requirements
    }
}
