import EtcdAPI
import EtcdClient
import Foundation
import TextParsing
import Trust

/// `gulpctl get`.
enum GetCommand {
    static let command = Command(
        name: "get", summary: "Print a key or a range of keys", arguments: "KEY [RANGE_END]",
        details: "With RANGE_END, every key from KEY up to but not including RANGE_END.",
        flags: [
            .bool("prefix", "every key that begins with KEY"),
            .bool("from-key", "every key from KEY on"),
            .int("limit", "at most this many keys; 0: all"),
            .string("order", "", "ASCEND or DESCEND (default ASCEND)").oneOf("ASCEND", "DESCEND"),
            .string("sort-by", "", "CREATE, KEY, MODIFY, VALUE or VERSION")
                .oneOf("CREATE", "KEY", "MODIFY", "VALUE", "VERSION"),
            .int("rev", "as of this revision; 0: the newest"),
            .string("consistency", "l", "l: linearizable; s: serializable, as the server asked knows it")
                .oneOf("l", "s"),
            .bool("keys-only", "leave the values out"),
            .bool("count-only", "only count the keys; needs --write-out=fields"),
            .bool("print-value-only", "only the values; needs --write-out=simple"),
            .bool("unseal", "open the values that a secure cluster has sealed; they may hold secrets"),
        ],
        run: run)

    private static func run(_ invocation: Invocation) async throws {
        let request = try request(invocation.flags)
        var (format, connection) = try invocation.open()
        var response = try await connection.call(.range, request)
        if invocation.flags.bool("unseal") { try await unseal(&response.kvs, connection, invocation) }
        if request.countOnly, !(format is FieldsFormat) {
            throw CommandFailure("--count-only is only for `--write-out=fields`", .badArguments)
        }
        if invocation.flags.bool("print-value-only") {
            guard var simple = format as? SimpleFormat else {
                throw CommandFailure("print-value-only is only for `--write-out=simple`", .badArguments)
            }
            simple.showsValuesOnly = true
            format = simple
        }
        invocation.console.write(try format.bytes(response))
    }

    private static func unseal(
        _ records: inout [Mvccpb_KeyValue], _ connection: any EtcdConnection, _ invocation: Invocation
    )
        async throws
    {
        let client = try await connection.makeClient()
        defer { Task { await client.close() } }
        let sealer = Sealer()
        for (index, record) in records.enumerated() {
            guard let scope = Scope(key: record.key) else { continue }
            let name = String(decoding: record.key, as: UTF8.self)
            let plain = try await sealer.open(Array(record.value), named: name, in: scope, by: client, timeout: nil)
            if plain == nil {
                invocation.remark("WARNING: \(name) stays sealed: it is damaged, or this user gets no key for it")
            }
            records[index].value = plain.map { Data($0) } ?? record.value
        }
    }

    /// The flags are checked in etcdctl's order, so that of several mistakes the same one is named.
    static func request(_ flags: ParsedFlags) throws(CommandFailure) -> Etcdserverpb_RangeRequest {
        // The message is etcdctl's. Like etcdctl, this refuses only a missing key, and not surplus arguments.
        guard !flags.arguments.isEmpty else {
            throw CommandFailure(
                "get command needs one argument as key and an optional argument as range_end", .badArguments)
        }
        if flags.bool("prefix"), flags.bool("from-key") {
            throw CommandFailure(
                "`--prefix` and `--from-key` cannot be set at the same time, choose one", .badArguments)
        }
        if flags.bool("keys-only"), flags.bool("count-only") {
            throw CommandFailure(
                "`--keys-only` and `--count-only` cannot be set at the same time, choose one", .badArguments)
        }
        var request = Etcdserverpb_RangeRequest()
        switch flags.string("consistency") {
        case "l": break
        case "s": request.serializable = true
        case let other:
            throw CommandFailure("unknown consistency flag \(QuotedBytes.quote(other))", .badFeature)
        }
        let range = try KeyArguments(flags.arguments, isPrefix: flags.bool("prefix"), isFromKey: flags.bool("from-key"))
        request.key = range.key
        request.rangeEnd = range.end
        request.limit = flags.int("limit")
        request.revision = max(0, flags.int("rev"))
        request.sortOrder = try order(flags.string("order"))
        request.sortTarget = try target(flags.string("sort-by"))
        // Keys come in ascending order by themselves.
        if request.sortTarget == .key, request.sortOrder == .ascend { request.sortOrder = .none }
        request.keysOnly = flags.bool("keys-only")
        request.countOnly = flags.bool("count-only")
        return request
    }

    private static func order(_ text: String) throws(CommandFailure) -> Etcdserverpb_RangeRequest.SortOrder {
        switch text.uppercased() {
        case "": .none
        case "ASCEND": .ascend
        case "DESCEND": .descend
        default: throw CommandFailure("bad sort order \(text)", .badFeature)
        }
    }

    private static func target(_ text: String) throws(CommandFailure) -> Etcdserverpb_RangeRequest.SortTarget {
        switch text.uppercased() {
        case "", "KEY": .key
        case "CREATE": .create
        case "MODIFY": .mod
        case "VALUE": .value
        case "VERSION": .version
        default: throw CommandFailure("bad sort target \(text)", .badFeature)
        }
    }
}
