import TOSCAModel

/// All types of a template, and the names by which each file knows them.
///
/// Files that are imported without a prefix share one namespace. A template's own copy of a normative type takes the
/// place of the built-in one.
final class TypeCatalog {
    /// The files that share a namespace, and the files that they import under a prefix.
    private struct Namespace {
        var files: Set<String> = []
        var prefixes: [String: [String]] = [:]
    }

    let documents: [Document]
    let report: Report
    private(set) var types: [TypeDefinition] = []
    private(set) var repositories: [String: String] = [:]
    /// The definitions that the template's own files have, so that defaults are checked even where nobody uses them.
    var writtenProperties: [PropertyDefinition] = []
    private var own: [TypeKind: [String: [TypeDefinition]]] = [:]
    private var normative: [String: TypeDefinition] = [:]
    private var imports: [String: [(path: String, prefix: String?)]] = [:]
    /// By file, the imports to which that file itself gives a prefix.
    private var ownPrefixes: [String: [String: [String]]] = [:]
    private var namespaces: [String: Namespace] = [:]
    /// The first use of each type that is named without its prefix. It gets the one warning.
    private var unprefixedUses: [ObjectIdentifier: Element] = [:]
    private let mainPath: String
    private let failedImport: Element?

    init(_ documents: [Document], report: Report) {
        (self.documents, self.report) = (documents, report)
        mainPath = documents.first?.path ?? ""
        failedImport = documents.compactMap(\.failedImport).first
        for document in documents {
            imports[document.path] = document.imports
            for case (let path, let prefix?) in document.imports {
                ownPrefixes[document.path, default: [:]][prefix, default: []].append(path)
            }
            repositories.merge(document.repositories) { first, _ in first }
        }
        for kind in TypeKind.allCases { declareTypes(of: kind) }
        for type in types { findParent(of: type) }
        for type in types { cutEndlessLineage(of: type) }
        for kind in TypeKind.allCases {
            let ranked = types.filter { $0.kind == kind }.map { ($0, $0.lineage.count { _ in true }) }
            for (type, _) in ranked.sorted(by: { $0.1 < $1.1 }) { readMembers(of: type) }
        }
    }

    deinit {
        // Types refer to each other in circles.
        for type in types { (type.members, type.parent) = (TypeDefinition.Members(), nil) }
    }

    // MARK: Names

    /// The type that an element names; nil after an error.
    func type(_ kind: TypeKind, _ element: Element?) -> TypeDefinition? {
        guard let element, report.text(element) != nil else { return nil }
        if let type = find(kind, element) { return type }
        reportUnknown(
            element, "\(kind) type", kinds: [kind], others: kind == .data ? Primitive.allCases.map(\.rawValue) : [])
        return nil
    }

    /// The type that an element names, if there is one.
    func find(_ kind: TypeKind, _ element: Element) -> TypeDefinition? {
        let (name, file) = (element.name, element.place.file)
        if file != NormativeTypes.file {
            for start in namespace(of: mainPath).files.contains(file) ? [mainPath] : [file, mainPath] {
                if let type = findOwn(kind, element, from: start) { return type }
            }
        }
        if let fullName = NormativeTypes.fullNames[kind]?[name] { return standard(kind, fullName) }
        return findWithoutPrefix(kind, element)
    }

    /// Winery gives every import a prefix, and names the types without it. That is clear if only one type has the name.
    private func findWithoutPrefix(_ kind: TypeKind, _ element: Element) -> TypeDefinition? {
        guard let candidates = own[kind]?[element.name], let first = candidates.first,
            candidates.dropFirst().allSatisfy({
                report.spend($0.element.size, at: element) && $0.element.literal == first.element.literal
            })
        else { return nil }
        let use = unprefixedUses[ObjectIdentifier(first)] ?? element
        unprefixedUses[ObjectIdentifier(first)] = use
        report.warn(
            use,
            "\(element.name.abridged) lacks the namespace_prefix of its import; the one type of this name is taken",
            see: [first.element])
        return first
    }

    /// A normative type, by its full name.
    func standard(_ kind: TypeKind, _ name: String) -> TypeDefinition? { own[kind]?[name]?.first ?? normative[name] }

    /// Reports a name that is neither a type of these kinds nor one of `others`.
    func reportUnknown(_ element: Element, _ noun: String, kinds: [TypeKind], others: some Collection<String>) {
        func text() -> String {
            let start = "there is no \(noun) \"\(element.name.abridged)\""
            if let other = TypeKind.allCases.first(where: { !kinds.contains($0) && own[$0]?[element.name] != nil }) {
                return "\(start); that name is defined under \(other.section)"
            }
            let space = namespace(of: element.place.file)
            var names = Array(others)
            for kind in kinds {
                names += NormativeTypes.fullNames[kind, default: [:]].keys
                for (name, definitions) in own[kind] ?? [:] {
                    guard report.spend(1 + space.prefixes.count, at: element) else { return start }
                    let file = definitions.first?.element.place.file ?? ""
                    let prefix = space.prefixes.filter { $1.contains { namespace(of: $0).files.contains(file) } }.keys
                        .min()
                    if name == element.name, let prefix { return "\(start); did you mean \(prefix):\(name)?" }
                    if name != element.name { names.append(prefix.map { "\($0):\(name)" } ?? name) }
                }
            }
            if let near = report.nearest(to: element.name, among: names) { return "\(start); did you mean \(near)?" }
            return start
                + (failedImport == nil ? "; define it, or import its file" : "; it may be in an import that failed")
        }
        report.error(element, text(), see: [failedImport])
    }

    private func findOwn(_ kind: TypeKind, _ element: Element, from start: String) -> TypeDefinition? {
        var (name, spaces) = (element.name, [namespace(of: start)])
        // Two files may give the same prefix to different imports. Each then means its own.
        var preferred = ownPrefixes[element.place.file]
        while report.spend(spaces.count + name.utf8.count / 32, at: element) {
            let visible = (own[kind]?[name] ?? []).filter { type in
                spaces.contains { $0.files.contains(type.element.place.file) }
            }
            if let first = visible.first {
                for other in visible.dropFirst()
                where report.spend(other.element.size, at: element) && other.element.literal != first.element.literal {
                    report.error(
                        other.element,
                        "\(name) is defined twice, and differently; rename one, or import it with a namespace_prefix",
                        see: [first.element])
                }
                return first
            }
            // Files that were written for OpenStack have a dot after the prefix.
            guard let mark = name.firstIndex(of: ":") ?? name.firstIndex(of: ".") else { break }
            let prefix = String(name[..<mark])
            spaces = Set(preferred.take()?[prefix] ?? spaces.flatMap { $0.prefixes[prefix] ?? [] }).map(namespace)
            name = String(name[mark...].dropFirst())
            if spaces.isEmpty { break }
        }
        return nil
    }

    private func namespace(of path: String) -> Namespace {
        if let known = namespaces[path] { return known }
        var space = Namespace(files: [path])
        var waiting = [path]
        while let file = waiting.popLast() {
            for (imported, prefix) in imports[file] ?? [] {
                if let prefix {
                    space.prefixes[prefix, default: []].append(imported)
                } else if space.files.insert(imported).inserted {
                    waiting.append(imported)
                }
            }
        }
        namespaces[path] = space
        return space
    }

    // MARK: Ancestry

    private func declareTypes(of kind: TypeKind) {
        for (key, value) in NormativeTypes.root?[kind.section]?.entries ?? [] {
            let type = TypeDefinition(kind: kind, name: kind.prefix + key.name, element: value)
            normative[type.name] = type
            types.append(type)
        }
        for (key, value) in documents.flatMap({ report.named($0.fields[kind.section], as: .map) }) {
            let type = TypeDefinition(kind: kind, name: key.name, element: value)
            if normative[key.name] != nil { report.warn(key, "takes the place of the built-in type of this name") }
            own[kind, default: [:]][key.name, default: []].append(type)
            types.append(type)
        }
    }

    private func findParent(of type: TypeDefinition) {
        // The other keys of an interface type may be operations.
        if type.kind != .interface { type.fields = report.fields(type.element, type.kind.keys) }
        guard let written = type.fields["derived_from"] ?? type.fields["type"] ?? type.element["derived_from"]?.nonNull,
            written.name != "tosca.entity.Root"
        else {
            let root = type.kind.prefix + "Root"
            if type.name != root { type.parent = standard(type.kind, root) }
            return
        }
        if type.kind == .data, let primitive = Primitive(rawValue: written.name) {
            type.members.schema.primitive = primitive
            return
        }
        type.parent = self.type(type.kind, written)
        // `Database: {derived_from: Database}` means the normative type.
        if type.parent === type, let full = NormativeTypes.fullNames[type.kind]?[written.name] {
            type.parent = normative[full]
        }
        type.isIncomplete = type.parent == nil
    }

    private func cutEndlessLineage(of type: TypeDefinition) {
        var seen: Set<ObjectIdentifier> = []
        for ancestor in type.lineage {
            let isCircle = !seen.insert(ObjectIdentifier(ancestor)).inserted
            guard isCircle || seen.count > Limits.ancestors else { continue }
            let culprit = isCircle ? ancestor : type
            let problem = isCircle ? "derives from itself" : "has more than \(Limits.ancestors) ancestors"
            report.error(
                culprit.fields["derived_from"] ?? culprit.element,
                "\(culprit.name) \(problem); derive it from another type",
                see: [culprit.parent?.element])
            (culprit.parent, culprit.isIncomplete) = (nil, true)
            return
        }
    }
}
