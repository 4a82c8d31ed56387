// The web UI, the manual and the shipped catalogue, as the gateway carries them.
//
// In each build, the plugin `EmbedFiles` generates the lists `EmbeddedFile.page`, `manual` and `catalogue`.
// cluster/build/embed_files.py chooses their files. Add no other code here: each edit of the manual compiles this module.

/// A text file inside the program.
package struct EmbeddedFile: Sendable {
    /// The path by which the gateway knows the file, without a leading slash.
    package let path: String
    package let text: String
}
