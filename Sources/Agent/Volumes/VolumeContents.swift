import Bundles
import ComponentFiles
import LaunchModel
import LocalNode

/// The agent's service that fills new volumes with the folders that their file names.
package struct VolumeContents: AgentService {
    private let files: NodeFiles

    package init(files: NodeFiles) { self.files = files }

    package func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws {
        for volume in run.component.volumes ?? [] {
            guard let content = volume.content, let path = run.volumes[volume.name] else { continue }
            try await FirstContent.fill(path, for: run) { staging in
                progress("filling volume \(volume.name) from its folder")
                let packed = try await files.obtain(content)
                try await blocking {
                    let notes = staging + "-notes"
                    try removeIfPresent(notes)
                    try BundleInstallation(directory: staging, notes: notes).install(packed)
                    try removeIfPresent(notes)
                    try ComponentFile(staging).setMode(0o755)
                }
            }
        }
    }
}
