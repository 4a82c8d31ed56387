import ArgumentParser
import LaunchModel
import Operations

struct BuilderCommand: ParsableCommand {
    static let configuration = command(
        "builder", "Show or renew the image in which the nodes run BuildKit.", [Show.self, Renew.self])

    struct Show: StoreCommand {
        static let configuration = command("show", "Show when the image was made.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await session.builder.builder()
            try session.print(status) { status.text }
        }
    }

    struct Renew: StoreCommand {
        static let configuration = command(
            "renew", "Make the image anew from Debian's present packages. Builds then start with empty caches.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let renewal = BuilderRenewal(attempt: String(UInt64.random(in: 0 ... .max), radix: 16))
            let show: BuildProgress = { session.progress(printable($0)) }
            let status = try await waitingForBuilds(show) {
                try await session.builder.renewBuilder(renewal)
            }
            try session.print(status) { status.text }
        }
    }
}

extension BuilderStatus {
    fileprivate var text: String {
        guard !images.isEmpty else {
            return "the cluster has made no builder; a node makes it for its first build, unless it has a file of it\n"
        }
        return images.map {
            printable("\($0.architecture)  made at \($0.made) on \($0.node)  \($0.id.prefix(19))") + "\n"
        }.joined()
    }
}
