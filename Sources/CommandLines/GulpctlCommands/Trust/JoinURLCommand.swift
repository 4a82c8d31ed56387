import Certificates
import EtcdClient
import Foundation
import HostPort
import TextParsing
import Trust
import WebClient

/// `join-url`: shows, rotates and expires the URLs by which machines join a secure cluster.
enum JoinURLCommand {
    static let command = Command(
        name: "join-url", summary: "Show or change the URLs by which machines join", arguments: "[voter|worker|ID]",
        details: """
            Alone it lists the URLs, without their secrets. With an argument it prints that URL, for gulp-join.
            A voter's URL gives all rights in the cluster. No change here affects a machine that has joined.
            """,
        flags: [
            .bool("rotate", "replace the secret, so that the old URL admits nobody"),
            .string("expire", "", "let the URL end after this time, such as 24h or 7d; also now, or never"),
            .bool("new", "make a further URL for voters or workers"),
            .bool("once", "with --new: the URL admits one machine"),
            .string("labels", "", "with --new: the labels of its workers, as KEY=VALUE,…"),
            .bool("delete", "delete the URL"),
        ], words: Machine.Role.allCases.map(\.rawValue)
    ) { invocation in
        let order = try Order(invocation.flags, now: Date())
        try await invocation.withClient { client in
            let all = try await client.ask(TicketCall.list)
            guard let target = order.target else { return try list(all, invocation) }
            var shown = try await carryOut(order, on: target, among: all, client).map(Shown.init)
            if let url = shown?.url { shown?.url = try await usable(url, client, invocation) }
            try invocation.report(json: TrustJSON.bytes(of: shown), lines: shown.map { [$0.url] } ?? ["deleted"])
        }
    }

    /// A ticket as it is printed.
    private struct Shown: Encodable {
        let id: String
        var url: String
        let terms: TicketTerms
        let created: Date
        let isUsed: Bool

        init(_ ticket: TicketCall.Ticket) {
            id = ticket.id
            url = ticket.url
            terms = ticket.terms
            created = ticket.created
            isUsed = ticket.isUsed
        }
    }

    /// Names the voters in place of a discovery service that is gone, as it often is once the cluster is founded.
    private static func usable(_ text: String, _ client: EtcdClient, _ invocation: Invocation) async throws -> String {
        let url = try JoinURL(text)
        guard case .discovery(let base) = url.base, let service = WebURL(base),
            let fault = await ShowCommand.fault(of: service, invocation)
        else { return text }
        let voters = try await client.members().filter { !$0.isLearner }.flatMap(\.clientURLs)
            .compactMap { try? EtcdEndpoint($0) }.filter { $0.socketPath == nil }
            .map { HostAndPort(host: $0.host, port: $0.port).description }
        guard !voters.isEmpty else { return text }
        invocation.remark("WARNING: \(fault). The URL names the present voters instead of that service")
        return JoinURL(base: .members(voters), role: url.role, secret: url.secret, anchor: url.anchor).text
    }

    /// The command line, checked.
    struct Order {
        enum Action: Equatable { case show, rotate, expire, create, delete }

        let target: String?
        let action: Action
        let expires: Date?
        let isForOneUse: Bool
        let labels: [String: String]

        init(_ flags: ParsedFlags, now: Date) throws {
            func refuse(_ text: String) -> CommandFailure { CommandFailure(text, .badArguments) }
            let asked = [("rotate", Action.rotate), ("new", .create), ("delete", .delete)].filter { flags.bool($0.0) }
            action = asked.first?.1 ?? (flags.isGiven("expire") ? .expire : .show)
            target = flags.arguments.first.map { String(decoding: $0, as: UTF8.self) }
            isForOneUse = flags.bool("once")
            guard asked.count <= 1 else { throw refuse("give only one of --rotate, --new and --delete") }
            guard flags.arguments.count <= 1, target != nil || action == .show else {
                throw refuse("name one URL: voter, worker, or an id from the list")
            }
            guard action == .create || !(isForOneUse || flags.isGiven("labels")) else {
                throw refuse("--once and --labels need --new")
            }
            let time = flags.string("expire")
            expires = TimeText.age(time).map { now + Double($0) / 1000 }
            guard !flags.isGiven("expire") || time == "never" || expires.map({ $0 < .distantFuture }) == true else {
                throw refuse("--expire: give a time such as 24h or 7d, or now, or never")
            }
            labels = try flags.string("labels").split(separator: ",").reduce(into: [:]) { labels, pair in
                let parts = pair.split(separator: "=", maxSplits: 1).map { $0.trimmingCharacters(in: .whitespaces) }
                guard parts.count == 2 else { throw refuse("--labels: write \(pair) as KEY=VALUE") }
                labels[parts[0]] = parts[1]
            }
        }
    }

    /// Returns the URL to print; nil if it was deleted.
    private static func carryOut(
        _ order: Order, on target: String, among all: [TicketCall.Ticket], _ client: EtcdClient
    ) async throws -> TicketCall.Ticket? {
        let role = Machine.Role(rawValue: target)
        if order.action == .create {
            guard let role else { throw CommandFailure("--new needs voter or worker", .badArguments) }
            let terms = TicketTerms(
                role: role, labels: order.labels, expires: order.expires, isForOneUse: order.isForOneUse)
            return try await client.ask(TicketCall.create(terms)).first
        }
        let standing = all.filter { $0.terms.role == role && !$0.terms.isForOneUse && $0.terms.labels.isEmpty }
        // Rotating only one of two would leave a leaked URL valid.
        guard standing.count <= 1 || order.action == .show else {
            let ids = standing.map(\.id).joined(separator: ", ")
            throw CommandFailure("there are several URLs for \(target)s; name one by its id: \(ids)", .badArguments)
        }
        guard let ticket = standing.first(where: isValid) ?? standing.first ?? all.first(where: { $0.id == target })
        else {
            let hint = role == nil ? "`gulpctl join-url` lists them" : "`gulpctl join-url \(target) --new` makes one"
            throw CommandFailure("there is no join URL \(target); \(hint)", .error)
        }
        switch order.action {
        case .rotate: return try await client.ask(TicketCall.rotate(id: ticket.id, expires: order.expires)).first
        case .expire: return try await client.ask(TicketCall.expire(id: ticket.id, at: order.expires)).first
        case .delete: return try await client.ask(TicketCall.delete(id: ticket.id)).first
        case .show, .create:
            guard isValid(ticket) else {
                throw CommandFailure(
                    "that URL is \(state(of: ticket)); `gulpctl join-url \(target) --rotate` replaces it", .error)
            }
            return ticket
        }
    }

    private struct Row: Encodable {
        let id: String
        let terms: TicketTerms
        let created: Date
        let isValid: Bool
    }

    private static func list(_ tickets: [TicketCall.Ticket], _ invocation: Invocation) throws {
        let rows = tickets.map { Row(id: $0.id, terms: $0.terms, created: $0.created, isValid: isValid($0)) }
        let lines = tickets.map { ticket in
            let labels = ticket.terms.labels.map { "\($0)=\($1)" }.sorted()
            let role = ticket.terms.role.rawValue + (ticket.terms.machine.map { " \($0)" } ?? "")
            return ([ticket.id, role, state(of: ticket)] + labels).joined(separator: ", ")
        }
        try invocation.report(json: TrustJSON.bytes(of: rows), lines: lines)
    }

    private static func isValid(_ ticket: TicketCall.Ticket) -> Bool {
        !ticket.isUsed && ticket.terms.expires.map { $0 > Date() } != false
    }

    private static func state(of ticket: TicketCall.Ticket) -> String {
        guard isValid(ticket) else { return ticket.isUsed ? "used" : "expired" }
        return (ticket.terms.isForOneUse ? "valid once" : "valid")
            + (ticket.terms.expires.map { " until \($0.ISO8601Format())" } ?? "")
    }
}
