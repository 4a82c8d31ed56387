import Archives
import BundleTransfer
import Bundles
import Foundation
import LaunchModel

/// Packs the paths that the fields `files` of one assembly's file name, each once.
final class ComponentFiles {
    private let folder: String
    private var packed: [String: PackedBundle] = [:]

    /// - Parameter file: the assembly's file. For standard input, paths are relative to the working directory.
    init(beside file: String) {
        folder = file.lastIndex(of: "/").map { $0 == file.startIndex ? "/" : String(file[..<$0]) } ?? ""
    }

    var bundles: [PackedBundle] { packed.sorted { $0.key < $1.key }.map(\.value) }

    func pack(_ path: String) throws -> FileBundle {
        guard !path.isEmpty, !path.contains("://"), !path.utf8.contains(0) else {
            throw BundleError("name a folder, an archive or a file on this machine")
        }
        let whole = path.hasPrefix("/") || folder.isEmpty ? path : "\(folder)/\(path)"
        let result = try packed[whole] ?? PackedBundle(path: whole)
        packed[whole] = result
        return result.bundle
    }
}

extension LoadedAssembly {
    /// Has these bundles sent to the agents before the specification is stored.
    mutating func bring(_ bundles: [PackedBundle]) {
        beforeStoring.append { session in
            do {
                for warning in try await BundleUpload(session.client).send(bundles) {
                    session.console.complain("warning: \(warning)")
                }
            } catch let error as BundleError { throw CommandFailure(.failed, error.description) }
        }
    }
}
