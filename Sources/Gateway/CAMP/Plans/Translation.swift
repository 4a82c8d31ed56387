import AssemblySources
import Bundles

/// Writes a plan's artifacts as the components of an assembly's file, so that one reader checks all fields.
struct Translation {
    private let root: PlanValue
    private var package: PlanPackage
    private var text = ""
    /// The plan's value behind each field of the written file.
    private var places: [String: PlanValue] = [:]

    init(
        _ artifacts: [Artifact], sections: [(key: String, value: PlanValue)], of root: PlanValue,
        in package: PlanPackage
    ) throws {
        (self.root, self.package) = (root, package)
        for (key, value) in sections { try write([key], value.yaml(), from: value) }
        text += "components:\n"
        for artifact in artifacts {
            let path = ["components", artifact.name]
            try write(path, "", from: artifact.whole)
            for (key, value) in try contentFields(of: artifact) { try write(path + [key], value, from: artifact.place) }
            for (key, value) in artifact.settings { try write(path + [key], value.yaml(), from: value) }
        }
    }

    func source() throws -> SourceFile {
        try SourceFile(Array(text.utf8), at: package.folder + PlanValue.file, in: package.tree)
    }

    /// Moves errors of the written file to their places in the plan.
    func located(_ errors: [Remark]) -> SourceError {
        SourceError(
            errors.flatMap { error in
                let near = places.compactMap { field, value in
                    error.element.path(below: field).map { (value: value, rest: $0) }
                }
                guard let (value, rest) = near.min(by: { $0.rest.count < $1.rest.count }) else {
                    return root.complaint("\(error.element): \(error.text)").errors
                }
                let place = value.descendant(rest)
                return place.complaint(
                    place.path == value.path + rest ? error.text : "\(rest.dropFirst()): \(error.text)"
                ).errors
            })
    }

    private mutating func write(_ path: [String], _ yaml: String, from value: PlanValue) throws {
        let key = path.last ?? ""
        if let other = places.updateValue(value, forKey: path.joined(separator: ".")) {
            throw value.complaint("\(key) is given by \(other.path) already; change or remove one of them")
        }
        text += "\(String(repeating: " ", count: path.count - 1))\(key.quoted): \(yaml)\n"
    }

    /// Returns `image` or `files`, and for a single file without a command the command that runs it.
    private mutating func contentFields(of artifact: Artifact) throws -> [(String, String)] {
        let path: String
        switch (artifact.type, artifact.content) {
        case (.image, .href): return [("image", String(try artifact.place.text().trimmingPrefix("docker://")).quoted)]
        case (.image, .data):
            throw artifact.place.complaint("an image comes from a registry; write `href: docker://IMAGE`")
        case (_, .href): path = try package.path(of: artifact.place)
        case (_, .data(let bytes)):
            path = ".camp-data/\(artifact.name)"
            package.tree.contents[".camp-data"] = .folder
            package.tree.contents[path] = .file(bytes, isExecutable: false)
        }
        var fields = [("files", "/\(path)".quoted)]
        let hasCommand = artifact.settings.contains { $0.key == "command" }
        // Neither data nor a zip file from Windows has modes, so the content decides.
        if let real = package.tree.resolve(path), let bytes = package.tree.file(at: real),
            bytes.starts(with: "#!".utf8) || bytes.starts(with: "\u{7F}ELF".utf8)
        {
            package.tree.contents[real] = .file(bytes, isExecutable: true)
            if !hasCommand { fields.append(("command", "[\("./\(path.split(separator: "/").last ?? "")".quoted)]")) }
        } else if !hasCommand {
            throw artifact.place.complaint(
                "is neither a script with #! nor a program; add a requirement \(ArtifactType.requirement) with org.megam.command"
            )
        }
        return fields
    }
}
