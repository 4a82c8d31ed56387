// # ComponentFiles: safe access to directories that a component can write
//
// The agent is root, and the component can replace any entry by a link at any moment. So a `ComponentFile` is found name by
// name from a *top*, a path that only the agent can change, and no step follows a link. All later work uses its descriptor.
//
//   ComponentFile          finds, opens, hands over and moves one entry
//   ComponentFile+Tree     deletes, measures, searches and hands over all below it
//   FolderMirror           copies all below it, pass by pass, for a backup of one moment
//   PinnedMount            gives an entry a path that the component cannot change, for a container engine
//
// Nothing here creates a device, or hands one over. Tests/Layout fails if other code of the agent works on such files elsewhere.

import Glibc

/// Says which step has failed on which file, and why.
package struct FileFailure: Error, CustomStringConvertible {
    package let description: String
    /// Whether the file, or a folder above it, does not exist.
    package let isMissing: Bool

    init(_ description: String) {
        self.description = description
        isMissing = false
    }

    init(cannot action: String, _ subject: String, _ error: CInt = errno) {
        description = "cannot \(action) \(subject): \(String(cString: strerror(error)))"
        isMissing = error == ENOENT
    }
}

extension stat {
    package var isFolder: Bool { st_mode & S_IFMT == S_IFDIR }
    var isRegular: Bool { st_mode & S_IFMT == S_IFREG }
    var isLink: Bool { st_mode & S_IFMT == S_IFLNK }
    var isDevice: Bool { st_mode & S_IFMT == S_IFCHR || st_mode & S_IFMT == S_IFBLK }
    var hasOtherNames: Bool { st_nlink > 1 && !isFolder }
}
