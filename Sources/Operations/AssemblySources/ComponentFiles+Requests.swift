import AssemblyFile
import Bundles

/// Packs a list of paths, and the context of a build.
extension ComponentFiles {
    func pack(selection paths: [String]) throws -> PackedBundle {
        var draft = BundleDraft()
        var entries: [BundleEntry] = []
        for path in paths {
            let (source, place) = (location(of: path), FileRequest.place(of: path))
            if let tree {
                guard let real = tree.resolve(source) else { throw tree.absence(of: path) }
                let content = tree.contents[real] ?? .folder
                let inner = content == .folder ? try tree.bundleEntries(at: source, ignoring: rules(above: path)) : []
                try allowance.spend(128 * tree.contents.count)
                if place != "." { entries.append(BundleEntry(path: place, content: content)) }
                entries += inner.map { BundleEntry(path: "\(place)/\($0.path)", content: $0.content) }
            } else {
                let outer = try rules(above: path)
                try draft.add(source, at: place, ignoring: outer)
            }
        }
        return tree == nil ? try PackedBundle(file: draft.pack()) : try allowance.pack(entries)
    }

    func pack(context path: String, dockerfile: String) throws -> (bundle: PackedBundle, lacksGit: Bool) {
        let source = location(of: path)
        guard let tree else {
            guard Disk.isFolder(source) else { throw BundleError("\(source) is no folder; name the one to build from") }
            let context = try BuildContext(dockerfile: dockerfile, isUpload: false) {
                try Disk.contents(ofFile: "\(source)/\($0)")
            }
            return (noting(context, packedAs: try context.pack(source, splitting: splitsContexts)), context.lacksGit)
        }
        guard !tree.contents.isEmpty, let real = tree.resolve(source) else { throw tree.absence(of: path) }
        // If the context's folder was ignored and not unpacked, ask for it now. The look-up of its Dockerfile below may
        // throw first.
        tree.omissions?.notePacking(of: real) { _, _ in false }
        let context = try BuildContext(dockerfile: dockerfile, isUpload: true, budget: tree.omissions?.budget) {
            tree.file(at: "\(source)/\($0)")
        }
        try allowance.spend(8 << 20)
        try tree.omissions?.notePacking(of: real) { try context.needs($0, isFolder: $1) }
        let packed = try allowance.pack(context.select(from: tree.entries(below: real)))
        return (noting(context, packedAs: packed), false)
    }

    private func noting(_ context: BuildContext, packedAs packed: PackedBundle) -> PackedBundle {
        let key = DockerfileValues.key(context: packed.bundle, dockerfile: context.dockerfilePath)
        dockerfiles[key] = DockerfileValues(
            Dockerfile.text(of: Array(context.dockerfile.prefix(AssemblyFile.maximumBytes))))
        return packed
    }
}
