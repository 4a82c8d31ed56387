import LaunchModel

extension FileBundle {
    /// The path by which a written file names files that the cluster has already.
    package var reference: String { "bundle:" + digest }
}

extension AssemblySpecification {
    /// The bundles of all components, by the keys of the ``FileRequest``s that a written file makes.
    package var referencedBundles: [String: FileBundle] {
        var bundles: [String: FileBundle] = [:]
        for component in components {
            for case let files? in [component.files] + (component.volumes ?? []).map(\.content) {
                bundles[files.reference] = files
            }
            guard let build = component.container?.imageBuild else { continue }
            bundles[FileRequest.context(build.context.reference, dockerfile: build.dockerfile).key] = build.context
            for folder in build.folders { bundles[FileRequest.context(folder.reference, dockerfile: "").key] = folder }
        }
        return bundles
    }
}

extension FileWriter.File {
    /// Reads the text back, so that a field that the writer does not know is never dropped silently.
    package func reads(as original: AssemblySpecification) -> Bool {
        let original = original.withoutAutomaticBackups
        let inputs = withheld.merging(added) { own, _ in own }
        let bundles = original.referencedBundles
        let read = try? AssemblyFile.read(Array(text.utf8), file: "", inputs: inputs) {
            try bundles[$0] ?? AssemblyFile.refuseFiles($0)
        }
        guard var read, read.inputs.filter({ added[$0.key] == nil }) == original.inputs else { return false }
        read.inputs = original.inputs
        read.declaredSecrets = original.declaredSecrets
        read.revision = original.revision
        read.givenInputs = original.givenInputs
        read.settings = original.settings
        read.hasOwnMachines = original.hasOwnMachines
        var expected = original.withoutPins
        for (index, old) in zip(read.components.indices, original.components) {
            // The first release did not mark a limit as the user's own, and an update ignores the mark.
            if read.components[index].restart.limit == old.restart.limit {
                read.components[index].restart.hasOwnLimit = old.restart.hasOwnLimit
            }
            // A file does not name the holder of a shared volume; an update works it out. So copy it from the original
            // before comparing.
            for (place, volume) in (old.volumes ?? []).prefix(read.components[index].volumes?.count ?? 0).enumerated()
            where read.components[index].volumes?[place].isShared == true {
                read.components[index].volumes?[place].holder = volume.holder
            }
            expected.components[index].routes = old.writtenRoutes
            expected.components[index].platformValues = nil
            for (place, route) in (old.writtenRoutes ?? []).enumerated() where route.isAutomatic == true {
                expected.components[index].routes?[place].host = nil
            }
        }
        return read == expected
    }
}
