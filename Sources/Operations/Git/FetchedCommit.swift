import Bundles
import LaunchModel

/// A commit with its files, in a scratch file of this process.
package struct FetchedCommit: Sendable {
    /// It has its subject.
    package var commit: GitCommit
    /// The whole tree, with submodules and LFS files.
    package var files: PackedBundle
    /// They name the links and files that were left out.
    package var warnings: [String]

    package init(commit: GitCommit, files: PackedBundle, warnings: [String]) {
        self.commit = commit
        self.files = files
        self.warnings = warnings
    }
}
