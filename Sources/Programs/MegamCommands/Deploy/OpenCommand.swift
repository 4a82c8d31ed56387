import ArgumentParser
import Foundation
import Operations

struct OpenCommand: StoreCommand {
    private struct Address: Encodable {
        var name: String
        var url: String
    }

    static let configuration = command("open", "Print an assembly's web address, and on a desktop open it.")

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let assembly = try session.assembly(named: name)
        let addresses: [String] = try await session.showProject(named: assembly).addresses ?? []
        guard let url = addresses.first(where: Self.isForBrowser) else {
            throw CommandFailure(
                .failed, "\(assembly) has no web address; megam routes add \(assembly).COMPONENT HOST gives it one")
        }
        try session.print(Address(name: assembly, url: url)) { printable(url) + "\n" }
        let display = session.environment.setting("DISPLAY") ?? session.environment.setting("WAYLAND_DISPLAY")
        if session.format == .table, session.console.isTerminal, display != nil { browse(url, in: session) }
    }

    /// xdg-open would also take a file or a flag, and the address comes from the cluster.
    private static func isForBrowser(_ url: String) -> Bool {
        (url.hasPrefix("https://") || url.hasPrefix("http://")) && !url.contains("*")
    }

    /// xdg-open may last as long as the browser, so nothing waits for it.
    private func browse(_ url: String, in session: Session) {
        let opener = Foundation.Process()
        opener.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        opener.arguments = ["xdg-open", url]
        // A browser must not inherit the key of the cluster.
        opener.environment = session.environment.filter { !$0.key.hasPrefix("MEGAM_") }
        opener.standardInput = FileHandle.nullDevice
        opener.standardOutput = FileHandle.nullDevice
        do { try opener.run() } catch { session.warn(["no browser could be started; open the address yourself"]) }
    }
}
