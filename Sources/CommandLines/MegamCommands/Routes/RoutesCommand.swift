import ArgumentParser
import IngressModel
import LaunchModel
import Operations

struct RoutesCommand: ParsableCommand {
    static let configuration = command(
        "routes", "List, add and remove routes; show their requests; free a host name.",
        [List.self, Add.self, Remove.self, Log.self, Release.self])

    struct List: StoreCommand {
        static let configuration = command("list", "List the routes, and the host names that are reserved without one.")

        @Argument(help: "Only this assembly.") var assembly: String?
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let rows = try await session.routing.routes(of: assembly)
            if let assembly, rows.isEmpty { _ = try await session.cluster.specification(of: assembly) }
            let titles = Table("ADDRESS", "ASSEMBLY", "PORT", "SERVERS", "CERTIFICATE", "ORGANISATION")
            try session.print(rows, in: titles) { table, row in
                let reserved = row.reservedUntil.map { ["no route; reserved until \(Words.time($0))"] }
                table.add(
                    row.url ?? row.address, row.assembly ?? "-", row.component.map { "\($0).\(row.port ?? "")" } ?? "-",
                    row.servers.map(String.init) ?? "-", row.certificate?.sourceText ?? "-", row.organisation,
                    notes: reserved ?? (row.rules ?? []) + row.messages)
            }
            guard session.format == .table else { return }
            // A gateway of release 0.3 has no domain.
            let ofDomain = (try? await session.routing.domain().dns) ?? []
            let records = Set(ofDomain + rows.flatMap { $0.dns ?? [] }).sorted()
            if !records.isEmpty { session.progress("\nDNS needs these records:") }
            for record in records { session.progress("  \(printable(record))") }
        }
    }

    struct Add: StoreCommand {
        static let configuration = command(
            "add", "Give a component an address that later updates keep. It restarts nothing.")

        @Argument(help: "The component, such as shop.web.") var component: String
        @Argument(help: "HOST or HOST/PATH; auto lets the cluster choose the host.") var address: String
        @Option(help: "The port's name, or its number inside the container (default: the first).") var port: String?
        @Option(help: "Where the certificate comes from: auto, acme, authority, own or off.", transform: Self.tls)
        var tls: RouteSpecification.TLS?
        @Option(help: "Admit only these addresses and ranges, with commas between them.") var allowFrom: String?
        @Option(help: "Redirect every request to this host.") var redirectTo: String?
        @Flag(help: "Keep the latest requests, for megam routes log.") var log = false
        @OptionGroup var waiting: WaitOptions
        @OptionGroup var global: GlobalOptions

        private static func tls(_ text: String) throws -> RouteSpecification.TLS {
            if let choice = RouteSpecification.TLS(rawValue: text) { return choice }
            throw ValidationError("write auto, acme, authority, own or off")
        }

        func run(in session: Session) async throws {
            let parts = component.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else {
                throw CommandFailure(.usage, "\"\(component)\" is not ASSEMBLY.COMPONENT, such as shop.web")
            }
            // Refuse `--password` without `--user`. It is the store's flag, but a person may expect it to protect the route,
            // which would then be open to all.
            guard !global.store.hasPasswordWithoutUser else {
                throw CommandFailure(
                    .usage,
                    "--password logs in to the store, with --user; write a route's password in the file, as `password` of its route"
                )
            }
            var order = RouteOrder(component: parts[1], address: address)
            order.port = port
            order.tls = tls
            order.allowFrom = allowFrom.map(Words.items)
            order.redirectTo = redirectTo
            order.log = log ? true : nil
            try await session.finish(session.cluster.addRoute(order, to: parts[0]), waiting)
            for line in Words.addresses(try? await session.cluster.show(parts[0]).addresses) { session.progress(line) }
            await session.noteUntestedOutside()
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("remove", "Remove a route that `routes add` has added.")

        @Argument(help: "The assembly, or its component.") var name: String
        @Argument(help: "HOST or HOST/PATH.") var address: String
        @OptionGroup var waiting: WaitOptions
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let assembly = String(name.prefix { $0 != "." })
            try await session.finish(session.cluster.removeRoute(address, from: assembly), waiting)
        }
    }

    struct Log: StoreCommand {
        static let configuration = command("log", "Show the latest requests to the routes that have `log: true`.")

        @Argument(help: "The assembly.") var assembly: String
        @Option(help: "The most requests, up to \(RequestLog.capacity).") var tail = 100
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            guard (1...RequestLog.capacity).contains(tail) else {
                throw ValidationError("--tail must be between 1 and \(RequestLog.capacity)")
            }
        }

        func run(in session: Session) async throws {
            let log = try await session.cluster.requestLog(of: assembly, count: tail)
            let titles = Table("TIME", "CLIENT", "STATUS", "MS", "BYTES", "INSTANCE", "REQUEST")
            try session.print(log.requests, in: titles) { table, row in
                table.add(
                    Words.time(row.time), row.client, "\(row.status)", "\(row.milliseconds)", "\(row.bytes)",
                    row.instance ?? "-", "\(row.method) \(row.host)\(row.path)")
            }
            session.warn(log.warnings ?? [])
        }
    }

    struct Release: StoreCommand {
        static let configuration = command("release", "Free a host name that has no route, for all organisations.")

        @Argument(help: "The host name.") var host: String
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let released = try await session.routing.release(host.lowercased())
            session.report(released, "released \(host); any organisation can use it, so take it out of your DNS")
        }
    }
}

extension Session {
    var routing: any RouteAccess {
        switch (gateway, directStore) {
        case (let gateway?, _): gateway.routing
        case (_, let store?): RouteStore(store)
        case (nil, nil): preconditionFailure("a session has a gateway or a store")
        }
    }
}

extension CertificateFacts {
    /// `acme`, `authority` or `own:NAME`.
    var sourceText: String { source.rawValue + (name.map { ":\($0)" } ?? "") }
}

extension Words {
    /// Splits a list at commas and white space.
    static func items(_ list: String) -> [String] { list.split { $0 == "," || $0.isWhitespace }.map(String.init) }

    /// The lines that name an assembly's URLs. `megam routes` lists a long row of them.
    static func addresses(_ urls: [String]?) -> [String] {
        guard let urls else { return [] }
        let shown = urls.prefix(10) + (urls.count > 10 ? ["and \(urls.count - 10) more (megam routes)"] : [])
        return shown.map { "address   \(printable($0))" }
    }
}
