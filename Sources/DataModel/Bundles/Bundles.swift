/// # Bundles: a tree of files, named by its content
///
/// ```
///   folder, archive, entries ──▶ BundleDraft ──▶ PackedBundle ──▶ BundleInstallation ──▶ a component's directory
/// ```
///
/// A bundle holds paths, contents, executable bits, folders and symbolic links. It holds no times or owners, and it is not
/// compressed, so a tree has the same bytes and the same SHA-256 on every machine:
///
/// ```
///   "gulp files 1\n" | the files' contents, in the order of the index | BundleIndex | the index's length (4 bytes)
/// ```
///
/// A large context of a build is several such bundles and a ``PartList``, so that a release moves only what has changed.
///
/// Contents pass through memory a mebibyte at a time. Everything here blocks on the disk. AssemblySources reads tar and
/// zip files, and BundleTransfer carries bundles between machines.
enum Bundles {
    static let signature = Array("gulp files 1\n".utf8)
}
