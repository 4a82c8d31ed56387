import ComponentFiles
import Digests
import Foundation
import LaunchModel
import LocalNode

/// Fills empty volumes with the image's files, and makes the directories for the image's own `VOLUME`s.
struct VolumeFill {
    let engine: ContainerEngine
    /// Tells this agent's containers from those of other agents at the same engine.
    let agent: String
    /// By these, `LeftoverContainers` removes the copying container after a kill.
    let labels: [String: String]

    func fill(_ run: PreparedRun, from image: ImageName, progress: PreparedRun.Progress) async throws {
        for volume in run.component.volumes ?? [] where volume.isFilledFromImage == true {
            guard let inside = volume.path, let path = run.volumes[volume.name] else { continue }
            try await fill(path, named: volume.name, from: inside, of: image, run, progress)
        }
        for (inside, path) in run.imageData.sorted(by: <) {
            try makeDirectory(String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)]), mode: 0o700)
            try makeDirectory(path, mode: 0o755)
            try await fill(path, named: Self.folderName(of: inside), from: inside, of: image, run, progress)
            try run.takeOver(path)
        }
    }

    /// Returns the name of the directory that keeps the data of one of an image's `VOLUME`s.
    static func folderName(of path: String) -> String {
        let words = path.split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-")
        return "\(words.suffix(40))-\(Digest.sha256(Array(path.utf8)).prefix(4).hexadecimal)"
    }

    private func fill(
        _ path: String, named volume: String, from inside: String, of image: ImageName, _ run: PreparedRun,
        _ progress: PreparedRun.Progress
    ) async throws {
        do {
            try await FirstContent.fill(path, for: run) { staging in
                progress("filling volume \(volume) from the image")
                // The engine sets the mode only if the image has the folder.
                try ComponentFile(staging).setMode(ComponentFile(path).status.st_mode & 0o777)
                let name = "megam-fill-\(run.key.instance)-\(volume)-\(agent)"
                try await engine.copy(inside, of: image, to: staging, name: name, labels: labels)
            }
        } catch { throw AgentError("volume \(volume) cannot be filled from \(inside) of the image: \(error)") }
    }
}
