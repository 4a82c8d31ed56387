import ArgumentParser
import CloudOperations
import LaunchModel

/// A command that has a voter run `gulpctl`.
private protocol VoterCommand: StoreCommand {
    var storeTask: StoreTask { get }
}

extension VoterCommand {
    /// A rotation waits for all machines, and a defragmentation rewrites the store.
    private static var patience: Duration { .seconds(600) }

    func run(in session: Session) async throws {
        var options = global
        options.timeout = max(options.timeout, Self.patience)
        let patient =
            session.gateway == nil ? session : try await Session(options, session.environment, session.console)
        let answer = try await patient.upkeep.run(storeTask)
        try session.print(answer) { answer.output.split(separator: "\n").map { printable(String($0)) + "\n" }.joined() }
        guard storeTask == .rotateAuthority, let gateway = session.gateway, let authority = answer.authority else {
            return
        }
        try await LoginFile(session.environment)?.trust(authority, at: gateway.address)
        session.warn([
            "those who reach the gateway by the cluster's own certificate must log in again; megam store authority prints the command"
        ])
    }
}

struct VoterCommands: ParsableCommand {
    static let configuration = command(
        "store", "Look after the store and its keys, without a shell on a voter.",
        [Authority.self, JoinURL.self, Reclaim.self, RotateAuthority.self, RotateSealingKey.self])

    struct Authority: StoreCommand {
        static let configuration = command(
            "authority", "Print the command by which others trust the cluster's authority.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let gateway = try session.requireGateway()
            let news: AuthorityCertificates = try await gateway.get(["authority"])
            session.report(news, "megam login \(gateway.address) --authority \(news.fingerprint)")
        }
    }

    struct JoinURL: VoterCommand {
        static let configuration = command("join-url", "Print a URL for gulp-join. It admits one machine within a day.")

        @Flag(help: "Admit a voter, which gets all rights in the cluster, and not a worker.") var voter = false
        @OptionGroup var global: GlobalOptions
        var storeTask: StoreTask { voter ? .voterURL : .workerURL }
    }

    struct Reclaim: VoterCommand {
        static let configuration = command(
            "reclaim", "Drop the store's history, free its space, and end the alarm of a full store.")

        @OptionGroup var global: GlobalOptions
        var storeTask: StoreTask { .reclaim }
    }

    struct RotateAuthority: VoterCommand {
        static let configuration = command("rotate-authority", "Replace the cluster's authority, without downtime.")

        @OptionGroup var global: GlobalOptions
        var storeTask: StoreTask { .rotateAuthority }
    }

    struct RotateSealingKey: VoterCommand {
        static let configuration = command("rotate-sealing-key", "Seal all secrets with a new key.")

        @OptionGroup var global: GlobalOptions
        var storeTask: StoreTask { .rotateSealingKey }
    }
}
