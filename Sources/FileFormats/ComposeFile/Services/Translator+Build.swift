import AssemblyFile
import LaunchModel

/// Translates the key `build`.
extension Translator {
    func readBuild(_ build: Element, of service: Service) throws {
        let keys = build.isMap ? try keys(of: build, .build) : ["context": build]
        let context = folder(try keys["context"].map(pathText) ?? ".", at: (keys["context"] ?? build).place)
        set("build", "context", to: .init(context), of: service, from: build)
        for key in ["dockerfile", "target"] {
            // An empty text, as `${NAME:-}` gives, stands for the default.
            guard let value = keys[key], case let written = try string(value), !written.isEmpty else { continue }
            set("build", key, to: .init(written), of: service, from: value)
        }
        if let inline = keys["dockerfile_inline"] {
            set("build", "inline", to: .init(try text(inline)), of: service, from: inline)
        }
        for argument in try keys["args"].map(assignments) ?? [] {
            if argument.value.map({ $0.pieces.count == 1 && $0.inputs.contains(argument.name) }) ?? true {
                use.passedArguments[service.component, default: []].insert(argument.name)
            }
            guard let value = argument.value else { continue }
            set("build", "args", argument.name, to: .init(value), of: service, from: argument.origin)
        }
        for entry in try keys["additional_contexts"].map(assignments) ?? [] {
            let source = try source(entry.value, at: entry.origin)
            set("build", "contexts", entry.name, to: .init(source), of: service, from: entry.origin)
        }
        for item in try keys["secrets"]?.items() ?? [] { attempt { try readBuildSecret(item, of: service) } }
        if let pull = keys["pull"], try truth(pull) == true {
            set("build", "pull", to: .text("true"), of: service, from: pull)
        }
    }

    /// Returns a folder's path from the project, and notes that the folder is code.
    private func folder(_ written: String, at place: Place) -> String {
        if GitURL.isMeant(written) { return written }
        let folder = path(written, at: place)
        if let cleaned = FileRequest.cleaned(folder) { contexts.insert(cleaned) }
        return folder
    }

    private func source(_ value: Text?, at origin: Element) throws -> String {
        guard let value else { throw origin.error("needs a folder, docker-image://NAME or service:NAME") }
        guard value.isKnown else { throw UnknownValue() }
        if value.string.contains("://") { return value.string }
        guard value.string.hasPrefix("service:") else { return path(value.string, at: origin.place) }
        let name = String(value.string.dropFirst("service:".count))
        guard let other = services[name], other.keys["build"] != nil else {
            throw origin.error("no active service \(name) has a `build`; one that only builds can have `scale: 0`")
        }
        return "service:\(other.component)"
    }

    private func readBuildSecret(_ item: Element, of service: Service) throws {
        let use = item.isMap ? try keys(of: item, .buildSecret) : ["source": item]
        guard let name = try use["source"].map(string) else { throw item.error("needs a `source`") }
        let declared = try declaration(of: name, in: "secrets", usedAt: item)
        let keys = try keys(of: declared, .secret)
        guard try truth(keys["external"]) != true else {
            throw item.error("a build takes no external secret; give it a `file`, or a variable as `environment`")
        }
        let value = try content(keys, of: declared, named: name)
        for input in value.inputs { variables.inputs[input]?.isSecret = true }
        set("build", "secrets", try use["target"].map(string) ?? name, to: .init(value), of: service, from: item)
    }
}
