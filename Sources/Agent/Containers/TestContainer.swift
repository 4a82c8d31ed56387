import Bundles
import Glibc
import LaunchModel
import LocalNode
import Waiting

/// Starts a real container, stops it by a signal, and removes it. An engine may answer every call and still fail at that,
/// as under some profiles of AppArmor.
///
/// The image is empty, and the node's own shell is mounted into it. So the test needs no registry, and fits every CPU.
package struct TestContainer: Sendable {
    private static let stoppedCode: Int32 = 42
    private static let deafCode: Int32 = 43
    /// The container's script. It first checks that it can signal its own child, and then waits for SIGTERM. It exits after
    /// a minute in any case, because the engine may be unable to stop it.
    private static let script =
        "sleep 60 & kill $! || exit \(deafCode); trap 'exit \(stoppedCode)' TERM; sleep 60 & wait $!"
    private static let programFolders = ["/usr", "/bin", "/lib", "/lib64"]
    private static let signalPatience = Duration.seconds(30)

    private let engine: ContainerEngine
    private let name: String
    private let labels: [String: String]
    private let usesBridge: Bool

    /// - Parameter usesBridge: whether the engine must also connect it to a network.
    package init(_ context: NodeContext, engine: ContainerEngine, usesBridge: Bool) {
        var labels = LeftoverContainers.ownLabels(context)
        // Several agents may share an engine.
        name = "megam-doctor-" + String(labels.values.joined().stableHash, radix: 16)
        // By this label the next agent removes the container of one that was killed.
        labels[CommandPlan.label] = "\(getpid())"
        self.labels = labels
        self.engine = engine
        self.usesBridge = usesBridge
    }

    /// Makes the test. Calls on one node must not overlap, because they use the same names.
    package func run() async -> ContainerTest {
        guard engine.address.hasPrefix("unix://"), access("/bin/sh", X_OK) == 0 else {
            return ContainerTest(.unknown, detail: "it needs /bin/sh, and an engine at a socket of this machine")
        }
        let image = ImageName("localhost/\(name):latest")
        let result: ContainerTest
        do {
            if try await engine.inspect(image) == nil { try await engine.makeEmptyImage("localhost/\(name)") }
            try await engine.remove(name)
            let id = try await engine.create(settings(of: image), named: name)
            try await engine.start(id)
            result = await stop(id)
        } catch {
            result = ContainerTest(.notStarted, detail: "\(error)")
        }
        // Errors are ignored: the next test uses the same names, and cleans up anything that remains.
        try? await engine.remove(name)
        if let stored = try? await engine.inspect(image) { try? await engine.remove(stored) }
        return result
    }

    /// The restrictions are those of an organisation without permissions.
    private func settings(of image: ImageName) -> ContainerSettings {
        var settings = ContainerSettings(image: image)
        settings.entrypoint = ["/bin/sh"]
        settings.cmd = ["-c", Self.script]
        settings.user = "0:0"
        settings.env = ["PATH=/usr/bin:/bin"]
        settings.labels = labels
        settings.hostConfig.networkMode = usesBridge ? "bridge" : "none"
        settings.hostConfig.capDrop = ["ALL"]
        settings.hostConfig.securityOpt = ["no-new-privileges"]
        for folder in Self.programFolders where access(folder, F_OK) == 0 {
            settings.mount(folder, at: folder, readOnly: true)
        }
        return settings
    }

    /// A first process ignores a signal until it has a handler, so the signal is repeated.
    private func stop(_ id: String) async -> ContainerTest {
        var ended: ContainerState?
        var refusal: String?
        do {
            try await poll(every: .milliseconds(200), atMost: Self.signalPatience) {
                if let state = try await engine.state(of: id), state.hasEnded {
                    ended = state
                    return true
                }
                do { try await engine.signal(id, SIGTERM) } catch { refusal = "\(error)" }
                return false
            }
        } catch {
            return ContainerTest(.unknown, detail: "\(error)")
        }
        guard let ended else { return ContainerTest(.deaf, detail: refusal) }
        guard let code = ended.exitCode else { return ContainerTest(.unknown, detail: "the engine has no exit code") }
        if code == Self.stoppedCode { return ContainerTest(.passed) }
        if code == Self.deafCode { return ContainerTest(.deaf, detail: "its processes cannot signal each other") }
        return ContainerTest(.ended, detail: "exit code \(code)")
    }
}

extension ContainerEngine {
    /// Imports an image whose only file has its name, so that it shares its id with no other.
    fileprivate func makeEmptyImage(_ repository: String) async throws {
        var rest = Tar.file("name", Array(repository.utf8)) + Tar.end
        let archive = TarStream(bytes: rest.count) {
            let piece = rest
            rest = []
            return piece
        }
        let request = Request(
            method: .POST, path: "/images/create", query: ["fromSrc": "-", "repo": repository], patience: .minutes(1),
            upload: archive)
        try await lines(of: request) { _ in }
    }
}
