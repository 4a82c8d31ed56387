import ArgumentParser
import Foundation
import Incidents
import Operations
import Waiting

extension Channel.Kind: ExpressibleByArgument {}

struct NotifyCommand: ParsableCommand {
    static let configuration = command(
        "notify", "Add, list, test and remove the channels that hear of incidents.",
        [List.self, Add.self, Test.self, Remove.self])

    struct Owner: ParsableArguments {
        @Option(help: "The organisation whose channel it is (default: the admins, or else your only one).")
        var organisation: String?
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List the channels, and how their deliveries go.")
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let rows = try await session.incidents.channels()
            try session.print(rows, in: Table("NAME", "KIND", "HEARS OF", "TO", "WAITING", "LAST MESSAGE")) {
                table, row in
                let status = row.status
                let subject =
                    row.everySeconds.map { "- (every \($0)s)" } ?? row.organisation
                    ?? (row.clusterOnly ? "the cluster" : "everything")
                let notes = [
                    status.failure.map { "fails since \(status.failingSince.map(Words.time) ?? "-"): \($0)" },
                    status.dropped == 0 ? nil : "given up: \(Words.count(status.dropped, "message"))",
                ]
                table.add(
                    row.name, row.kind.rawValue, subject, row.to?.joined(separator: ",") ?? row.host, "\(row.waiting)",
                    row.kind == .heartbeat ? "-" : status.deliveredAt.map(Words.time) ?? "-",
                    notes: notes.compactMap(\.self))
            }
        }
    }

    struct Add: StoreCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a channel, and send it a test message.",
            discussion: """
                  megam notify add mail smtp://mail.example.com --login megam@example.com --to ops@example.com
                  megam notify add slack
                  megam notify add ntfy https://ntfy.example.com/alerts --token
                  megam notify add webhook https://hooks.example.com/megam
                  megam notify add heartbeat https://monitor.example.com/ping/ID

                \(CommandStatus.help)
                """)

        @Argument(help: "mail, slack, ntfy, webhook or heartbeat.") var kind: Channel.Kind
        @Argument(help: "The receiver. Without it a prompt asks, which keeps a secret URL out of your shell's history.")
        var url: String?
        @Option(help: "The channel's name (default: its kind).") var name: String?
        @OptionGroup var owner: Owner
        @Option(help: "mail: a recipient. Repeat it for more.") var to: [String] = []
        @Option(help: "mail: the sender's address (default: the login).") var from: String?
        @Option(help: "mail: the user at the server. A prompt asks for the password.") var login: String?
        @Flag(name: .customLong("no-tls"), help: "mail: the server is a relay without STARTTLS.") var noTLS = false
        @Flag(help: "ntfy: a prompt asks for an access token.") var token = false
        @Option(help: "Read the password, the token or a webhook's own signing secret from this file.") var secretFile:
            String?
        @Option(help: "heartbeat: the interval (default: 1m).", transform: duration) var every: Duration?
        @Flag(help: "For the admins: hear of the cluster, and of no assembly.") var clusterOnly = false
        @Flag(help: "Replace the channel of this name. Its waiting messages go to the new one.") var replace = false
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            guard global.store.firstGiven != "--password" else {
                throw ValidationError(
                    "the password is no argument; type it at the prompt, pipe it in, or give --secret-file")
            }
            if token, kind != .ntfy { throw ValidationError("--token is only for ntfy") }
        }

        func run(in session: Session) async throws {
            var order = ChannelOrder(kind, url: try url ?? session.secret(prompt: "URL"))
            if secretFile != nil {
                order.secret = try session.secretValue(prompt: "", file: secretFile).trimmingCharacters(in: .newlines)
            } else if token || (kind == .mail && login != nil) {
                order.secret = try session.secret(prompt: token ? "Token" : "Password")
            }
            order.name = name
            order.organisation = owner.organisation
            order.to = to.isEmpty ? nil : to
            order.from = from
            order.login = login
            order.noTLS = noTLS
            order.everySeconds = every.map { Int($0.components.seconds) }
            order.clusterOnly = clusterOnly
            order.replace = replace
            let added = try await session.incidents.addChannel(order)
            // The secret must be seen even if the test fails.
            session.report(
                added,
                "added the channel \(added.channel.name)"
                    + (added.secret.map { "; its signing secret is shown only now: \($0)" } ?? ""))
            try await session.awaitTest(of: added)
        }
    }

    struct Test: StoreCommand {
        static let configuration = command("test", "Send a test message.")
        @Argument(help: "The channel.") var name: String
        @OptionGroup var owner: Owner
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let tested = try await session.incidents.testChannel(name, organisation: owner.organisation)
            session.report(tested, "the engine sends a test message to \(name)")
            try await session.awaitTest(of: tested)
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("rm", "Remove a channel, with the messages that wait for it.")
        @Argument(help: "The channel.") var name: String
        @OptionGroup var owner: Owner
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            session.report(
                try await session.incidents.removeChannel(name, organisation: owner.organisation),
                "removed the channel \(name)")
        }
    }
}

extension Session {
    /// The engine sends the test, so that it takes the same network path as every later message.
    fileprivate func awaitTest(of tested: TestedChannel) async throws {
        let channel = tested.channel
        if await cluster.engineWarning() != nil { warn(["no megamd leads, so the test message waits"]) }
        let status = try await within(.seconds(75)) { () async throws -> ChannelStatus in
            try await pollForValue(every: .milliseconds(300)) { () async throws -> ChannelStatus? in
                let now = try await incidents.channels().first {
                    $0.name == channel.name && $0.organisation == channel.organisation
                }
                if let status = now?.status, status.test == tested.test { return status }
                return nil
            }
        }
        guard let status else {
            throw CommandFailure(.timedOut, "the engine has not sent the test message yet; megam notify shows it")
        }
        if let failure = status.testFailure {
            throw CommandFailure(
                .failed,
                printable(
                    "the test has failed: \(failure); the channel stays, so try megam notify test \(channel.name), or add it again with --replace"
                ))
        }
        if format == .table { tell { try console.write(printable("\(channel.host) has accepted the test") + "\n") } }
    }
}
