import LaunchModel

extension ContainerEngine {
    private struct NewVolume: Encodable {
        var name: String
        var driver = "local"
        var driverOpts: [String: String]
    }

    /// No image can have this program, because the engine mounts /proc over it.
    private static let missingProgram = "/proc/megam-never-starts"

    /// Copies a folder of an image into an empty directory of the machine, with all owners and modes.
    ///
    /// The engine fills a new volume that is bound to the directory, for a container that cannot start. An archive would not
    /// do: podman's has neither the owners nor the files at a `VOLUME`.
    ///
    /// - Parameter name: of the volume and the container. A volume of that name is replaced.
    package func copy(
        _ folder: String, of image: ImageName, to directory: String, name: String, labels: [String: String]
    ) async throws {
        var settings = ContainerSettings(image: image)
        settings.entrypoint = [Self.missingProgram]
        settings.user = "0:0"
        settings.labels = labels
        settings.hostConfig.capDrop = ["ALL"]
        settings.hostConfig.mounts = [.init(type: "volume", source: name, target: folder, readOnly: false)]
        try await removeCopier(named: name)
        var failure: (any Error)?
        do {
            let volume = NewVolume(name: name, driverOpts: ["type": "none", "o": "bind", "device": directory])
            try await send(Request(method: .POST, path: "/volumes/create", body: volume, patience: .minutes(1)))
            // Docker copies at the creation, and podman at the start.
            try await start(try await create(settings, named: name))
        } catch DockerError.refused(_, let message) where message.contains(Self.missingProgram) {
            // This failure is expected. The OCI runtime looks for the program only after the engine has copied the files, so
            // the copy is complete.
        } catch {
            failure = error
        }
        // A cancelled caller must tidy too.
        try await Task { try await self.removeCopier(named: name) }.value
        if let failure { throw failure }
    }

    /// The files stay, because the volume is only bound to their directory.
    private func removeCopier(named name: String) async throws {
        try await remove(name)
        try await removeVolume(name)
    }
}
