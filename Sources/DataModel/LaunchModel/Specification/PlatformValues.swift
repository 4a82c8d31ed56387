/// The values that the platform gives a release: its address, its commit, and the key of a preview.
///
/// They are known only after the file is read. So a reading leaves a mark such as `%{MEGAM_URL}` where the file uses one,
/// and the release replaces the marks.
package struct PlatformValues: Sendable {
    package static let address = "MEGAM_URL"
    package static let commit = "MEGAM_COMMIT"
    package static let branch = "MEGAM_BRANCH"
    package static let names: Set<String> = [
        address, commit, branch, PreviewContract.variable, PreviewContract.addressVariable,
    ]
    private static let opening = "%{MEGAM_"

    /// The assembly's first address.
    package var address: String?
    package var commit: GitCommit?
    /// nil in production.
    package var previewKey: String?

    package init() {}

    /// Returns the mark for a variable.
    ///
    /// - Parameter modifier: as in Compose, `:-TEXT` for a default, or `:+TEXT` for a text that stands for any value.
    package static func mark(_ name: String, modifier: String = "") -> String { "%{\(name)\(modifier)}" }

    package static func hasMark(_ text: String) -> Bool { text.contains(opening) }

    /// Replaces the marks in a text, and adds to `empty` the names that have neither a value nor a modifier.
    fileprivate static func fill(_ text: String, with values: [String: String], empty: inout Set<String>) -> String {
        var filled = ""
        var rest = text[...]
        while let start = rest.firstRange(of: opening)?.lowerBound, let end = rest[start...].firstIndex(of: "}") {
            let inner = rest[start..<end].dropFirst(2)
            let name = String(inner.prefix { $0 != ":" })
            let modifier = inner.dropFirst(name.count)
            filled += rest[..<start]
            if !names.contains(name) {
                filled += rest[start...end]
            } else if modifier.hasPrefix(":+") {
                if values[name] != nil { filled += modifier.dropFirst(2) }
            } else {
                filled += values[name] ?? String(modifier.dropFirst(2))
                if values[name] == nil, modifier.isEmpty { empty.insert(name) }
            }
            rest = rest[end...].dropFirst()
        }
        return filled + rest
    }
}

extension AssemblySpecification {
    /// Gives each component its values, and replaces the marks. Returns the names for which a mark has become empty.
    ///
    /// A component whose files are those of `current` keeps its commit and branch, so that a push does not restart it.
    package mutating func fill(_ platform: PlatformValues, after current: AssemblySpecification?) throws -> Set<String>
    {
        var empty: Set<String> = []
        let hasMarks: Bool = PlatformValues.hasMark(String(decoding: json, as: UTF8.self))
        let unfilled = self
        for (index, component) in unfilled.components.enumerated() {
            var values: [String: String] = [:]
            values[PlatformValues.commit] = platform.commit?.id
            values[PlatformValues.branch] = platform.commit.map { $0.branch ?? $0.shortRef }
            if let current, let old = current.component(component.name),
                let commit = old.platformValues?[PlatformValues.commit],
                current.sources(of: old) == unfilled.sources(of: component)
            {
                values[PlatformValues.commit] = commit
                values[PlatformValues.branch] = old.platformValues?[PlatformValues.branch]
            }
            values[PlatformValues.address] = platform.address
            components[index].platformValues = values.isEmpty ? nil : values
            guard hasMarks else { continue }
            values[PreviewContract.variable] = platform.previewKey
            if platform.previewKey != nil { values[PreviewContract.addressVariable] = platform.address }
            try components[index].replaceMarks(with: values, empty: &empty)
        }
        return empty
    }

    private struct Sources: Equatable {
        var image: String?
        var files: FileBundle?
        /// Its build and those that it uses, without their values.
        var builds: [String: ImageBuild]
    }

    private func sources(of component: ComponentSpecification) -> Sources {
        var builds: [String: ImageBuild] = [:]
        if let own = component.container?.imageBuild?.recipe {
            builds = bases(of: own)
            builds[component.name] = own
        }
        for name in builds.keys {
            builds[name]?.args = nil
            builds[name]?.secretTexts = nil
        }
        return Sources(image: component.container?.image, files: component.files, builds: builds)
    }
}

extension ComponentSpecification {
    fileprivate mutating func replaceMarks(with values: [String: String], empty: inout Set<String>) throws {
        // Without a value, the Dockerfile's default counts.
        for (name, value) in container?.imageBuild?.args ?? [:]
        where values[name] == nil && value == PlatformValues.mark(name) {
            container?.imageBuild?.args?[name] = nil
        }
        if container?.imageBuild?.args?.isEmpty == true { container?.imageBuild?.args = nil }
        func filled(_ tree: JSONTree) -> JSONTree {
            switch tree {
            case .text(let text): .text(PlatformValues.fill(text, with: values, empty: &empty))
            case .array(let items): .array(items.map(filled))
            case .object(let fields): .object(fields.mapValues(filled))
            case .whole, .number, .truth, .null: tree
            }
        }
        let own = platformValues
        self = try ComponentSpecification(json: filled(JSONTree(json: json)).json)
        platformValues = own
    }
}
