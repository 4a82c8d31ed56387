import Foundation
import PackagePlugin

/// Generates the lists of the module `EmbeddedFiles` (docs/contributing/decisions/gateway.md).
@main
struct EmbedFiles: BuildToolPlugin {
    func createBuildCommands(context: PluginContext, target: any Target) -> [Command] {
        let root = context.package.directoryURL
        let script = root.appending(path: "cluster/build/embed_files.py")
        let output = context.pluginWorkDirectoryURL.appending(path: "Lists.swift")
        // SwiftPM keeps its plan when a page is added to docs, so a list of input files would become stale.
        // The script changes the work directory at each run. With that as its input, it runs in every build.
        return [
            .buildCommand(
                displayName: "Listing the embedded files", executable: URL(filePath: "/usr/bin/env"),
                arguments: ["python3", script.path, root.path, output.path],
                inputFiles: [context.pluginWorkDirectoryURL], outputFiles: [output])
        ]
    }
}
