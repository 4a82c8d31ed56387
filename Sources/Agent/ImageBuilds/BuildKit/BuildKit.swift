/// # BuildKit: the container in which a node builds images
///
/// ```
///   BuilderImages ──▶ Builders ──▶ BuilderSession ◀── BuildKitBuild: base images, contexts, BakeFile
///   (the image)       (one container and one cache       └──▶ ImageManifest, and the layers that ImageSender asks for
///                      for each organisation, and for each assembly's previews)
/// ```
///
/// The container runs Debian's Docker, and the scripts of `Files`. It holds no login and no key of the cluster: the node's
/// engine pulls the base images, and the agent copies them in. A ``BuilderConnection`` and the ``KeptFolders`` outlast a
/// build. docs/contributing/decisions/builds.md gives the reasons.
enum BuildKit {
    static var dockerfile: [UInt8] { PackageResources.Dockerfile }
    static var daemonScript: String { String(decoding: PackageResources.daemon_sh, as: UTF8.self) }
    static var runtimeScript: String { String(decoding: PackageResources.runtime_sh, as: UTF8.self) }
    static var sessionScript: String { String(decoding: PackageResources.session_sh, as: UTF8.self) }
}
