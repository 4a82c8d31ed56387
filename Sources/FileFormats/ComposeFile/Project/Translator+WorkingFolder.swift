import AssemblyFile

/// Reads a path that begins with `${PWD}` as one of the project. On a node, the author's absolute path would lead nowhere.
extension Translator {
    /// Stands for the working folder at the start of a ``pathText(_:)``.
    static let workingFolderMark = "${PWD}"

    /// Returns a value that begins with a path. Pass that path on to ``path(_:at:)``.
    func pathText(_ element: Element) throws -> String {
        let template = try Template(element.written(), at: element.place)
        guard let rest = try variables.afterWorkingFolder(in: template, at: element.place) else {
            return try string(element)
        }
        let text: Text = try variables.expand(rest, at: element.place)
        guard text.isKnown else { throw UnknownValue() }
        guard text.string.first.map("/:".contains) ?? true, let folder = around.workingFolder() else {
            return try string(element)
        }
        if folder != "." {
            warn(element, "${PWD} is \(folder), and not the file's own folder; write . if you mean that")
        }
        variables.withdrawWarning(about: "PWD")
        return Self.workingFolderMark + text.string
    }

    /// Returns the path from the project's folder; nil unless it begins with ``workingFolderMark``.
    func pathBelowWorkingFolder(_ written: String) -> String? {
        guard written.hasPrefix(Self.workingFolderMark), let folder = around.workingFolder() else { return nil }
        let whole: String = folder + written.dropFirst(Self.workingFolderMark.count)
        return FileRequest.cleaned(whole) ?? whole
    }
}
