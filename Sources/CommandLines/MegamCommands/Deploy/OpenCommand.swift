import ArgumentParser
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
        let assembly = try await session.assembly(named: name)
        let addresses: [String] = try await session.showProject(named: assembly).addresses ?? []
        guard let url = addresses.first(where: DesktopBrowser.takes) else {
            throw CommandFailure(
                .failed, "\(assembly) has no web address; megam routes add \(assembly).COMPONENT HOST gives it one")
        }
        try session.print(Address(name: assembly, url: url)) { printable(url) + "\n" }
        if session.format == .table { DesktopBrowser.open(url, session.environment, session.console) }
    }
}
