import TOSCA

/// Opens uploads. Each gets a tree, if only an empty one, which keeps it from the disk.
extension SourceFile {
    /// Opens a file of either form, a CSAR, or an archive with a file of either form.
    package init(upload bytes: [UInt8], fileName: String?, entry: String?) throws {
        guard Self.isArchive(bytes, named: fileName ?? "") else {
            try self.init(bytes, at: fileName ?? Upload.usualFileName, in: FileTree())
            return
        }
        let shown = fileName ?? "archive"
        try self.init(archive: bytes, unpacked: FileTree(upload: bytes, file: shown), shown: shown, entry: entry)
    }

    /// Finds the file to read in an archive.
    init(archive bytes: [UInt8], unpacked tree: FileTree, shown: String, entry: String?, followsList: Bool = true)
        throws
    {
        let wrapper = tree.wrapper
        let files = tree.templateFiles(in: wrapper)
        let hasMetadata = Self.hasTemplateMetadata(exists: files.exists)
        let names = Self.yamlNames(among: files)
        let choice: ComposeChoice? = entry == nil ? ComposeChoice(among: files, followsList: followsList) : nil
        let entry = entry ?? choice?.main ?? Self.projectFile(among: files)
        guard entry != nil || hasMetadata || names.count == 1 else {
            let found = names.isEmpty ? "none" : names.sorted().prefix(10).joined(separator: ", ")
            throw SourceError(
                file: shown, field: "entry",
                "\(shown) needs compose.yaml, a Dockerfile, TOSCA-Metadata/TOSCA.meta or exactly one YAML file "
                    + "at its root, but has \(found); name the file to launch as `entry`")
        }
        if let entry {
            let candidates = [entry, wrapper + entry].map { TemplateFiles.path($0, from: "") }
            guard let path = candidates.first(where: { tree.file(at: $0) != nil }), let content = tree.file(at: path)
            else { throw SourceError(file: shown, field: "entry", "\(shown) has no file \(entry); correct `entry`") }
            if Self.split(path).name == ImpliedCompose.dockerfile {
                try self.init(dockerfile: content, at: path, in: tree)
            } else if hasMetadata, try Self.isTemplate(content, at: path) {
                let form = Form.template(root: shown, folder: wrapper, entry: String(path.trimmingPrefix(wrapper)))
                self.init(bytes: content, shownName: shown, form: form, tree: tree)
            } else {
                try self.init(content, at: path, in: tree)
                if let choice {
                    follow(choice) {
                        try SourceFile(archive: bytes, unpacked: tree, shown: shown, entry: nil, followsList: false)
                    }
                }
                workingFolder = Self.wayBack(from: String(path.trimmingPrefix(wrapper)))
            }
        } else if !hasMetadata, let name = names.first, let content = tree.file(at: wrapper + name),
            try !Self.isTemplate(content, at: name)
        {
            try self.init(content, at: wrapper + name, in: tree)
        } else {
            self.init(
                bytes: bytes, shownName: shown, form: .template(root: shown, folder: wrapper, entry: nil), tree: tree)
        }
    }

    /// Opens a YAML file as if it lay at this path of the tree.
    package init(_ bytes: [UInt8], at path: String, in tree: FileTree) throws {
        let (folder, name) = Self.split(path)
        let isTemplate = try Self.isTemplate(bytes, at: path)
        let form: Form = isTemplate ? .template(root: folder, folder: folder, entry: name) : .assembly(path: path)
        self.init(bytes: bytes, shownName: path, form: form, tree: tree)
    }

    /// Telling the form of a broken file costs memory for each line, and a small archive can hold millions of lines.
    private static func isTemplate(_ bytes: [UInt8], at path: String) throws -> Bool {
        guard bytes.count <= TOSCA.maximumFileBytes else {
            throw SourceError(file: path, "\(path) is larger than 4 MiB; keep large data in files beside it")
        }
        return TOSCA.isTemplate(bytes)
    }
}
