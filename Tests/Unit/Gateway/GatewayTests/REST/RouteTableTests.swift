import Foundation
import SeededRandom
import Synchronization
import Testing

@testable import REST

struct RouteTableTests {
    static let calls = #"""
        GET /orders/a%20b+c | 200 | {"name":"a b+c"}
        GET /orders/ | 200 | rest
        GET /other/path?x=1 | 200 | rest
        POST /other | 404 | nothing at /other
        GET /close | 405 | takes DELETE, POST
        DELETE /close | 403 | only an admin
        GET /orders/broken | 500 | its log has the reason
        GET /orders/%ff | 400 | name: must be percent-encoded
        GET /orders/%00 | 400 | name: must be percent-encoded
        GET /orders?limit=2 | 200 | {"items":[2,9],"next":"cOQ"}
        GET /orders?limit=1&cursor=cOQ | 200 | {"items":[10]}
        GET /orders?cursor=cYQ | 400 | cursor: must be the field next
        GET /orders?limit=0 | 400 | limit: must be a whole number from 1 to 1000
        GET /orders?limit=1&limit=2 | 400 | limit: may be given only once
        GET /orders?limt=1 | 400 | limt: is an unknown parameter; did you mean limit?
        GET /orders?limt=1 | 400 | {"code":"unknown-name","name":"limt","subject":"parameter","suggestion":"limit"}
        GET /orders?colour=1 | 400 | colour: is an unknown parameter; known are cursor, limit
        PUT /orders/a?count=1 {"name":""} | 400 | {"code":"misplaced","name":"count","subject":"field"}
        PUT /orders/a?upload=1 | 413 | {"code":"too-large","limit":1048576}
        PUT /orders/a {"name":"","cuont":1} | 400 | cuont: is an unknown field; did you mean count?
        DELETE /close | 403 | "cause":{"code":"admin-only"}
        POST /close {"force":true} | 400 | takes no body
        PUT /orders/a {"name":"[\"[","count":null} | 200 | {"name":"[\"["}
        PUT /orders/a | 400 | name: is missing
        PUT /orders/a [] | 400 | body: must be an object
        PUT /orders/a {"name" 1} | 400 | not valid JSON
        PUT /orders/a {"name":null,"count":256} | 400 | count: must be a whole number from 0 to 255; name: must be a string
        PUT /orders/a {"name":"\u0000"} | 400 | name: must not contain
        PUT /orders/a {"name":"","role":"x"} | 400 | role: must be one of viewer, operator, owner
        PUT /orders/a {"name":"","labels":{"a":true}} | 400 | labels.a: must be a number
        PUT /orders/a {"name":"","parts":[{"nam":""}]} | 400 | parts[0].nam: is an unknown field
        PUT /orders/a {"name":"","parts":[{"name":"","time":"x"}]} | 400 | "field":"parts[0].time"
        PUT /orders/a [[[[[[[[[[[[[[[[[[[[[[[[[ | 400 | at most 24 levels
        """#

    @Test(arguments: calls.components(separatedBy: "\n"))
    func aCallGetsItsAnswerOrAProblemThatNamesTheField(row: String) async throws {
        let cells = row.components(separatedBy: " | ")
        let reply = try await Shop().ask(cells[0])
        #expect("\(reply.status)" == cells[1] && reply.text.contains(cells[2]), "\(reply.text)")
    }

    static let steps: [(String, [String: String], String)] = [
        ("a", ["authorization": ""], ""),
        ("a", ["authorization": "Bearer viewer"], "finish:403"),
        ("a", ["content-type": "text/plain"], "read finish:415"),
        ("a", ["if-match": "\"7.0.hash\""], "read begin finish:412"),
        ("a", ["signed": ""], "read begin handle finish:200"),
        ("unrecorded", [:], "read finish:503"),
    ]

    @Test(arguments: steps)
    func accessComesBeforeTheBodyAndTheAuditBeforeTheChange(name: String, headers: [String: String], steps: String)
        async throws
    {
        let shop = Shop()
        _ = try await shop.ask(#"PUT /orders/\#(name) {"name":""}"#, headers)
        #expect(shop.steps.withLock { $0.joined(separator: " ") } == steps)
    }

    @Test func anETagServesBothConditions() async throws {
        let tag = try #require(await Shop().ask("GET /orders/a").headers["etag"])
        for (line, header, status) in [
            ("GET /orders/a", "if-none-match", 304), ("GET /orders/b", "if-none-match", 200),
            (#"PUT /orders/a {"name":""}"#, "if-match", 200), ("POST /close", "if-match", 400),
        ] {
            #expect(try await Shop().ask(line, [header: "W/" + tag]).status == status, "\(line)")
        }
    }

    @Test(arguments: [Caller.nobody, nil])
    func aStreamOutlastsTheDatabaseAndEndsWithItsCallersRights(later: Caller?) async throws {
        let sent = Mutex("")
        let shop = Shop { _ in
            guard sent.withLock({ $0.contains("event: heartbeat") }) else { throw Problem.unavailable(.database, "") }
            return later
        }
        guard case .events(let feed) = try await shop.ask("GET /events").body else { throw Problem.notFound("feed") }
        try await feed.produce { event in sent.withLock { $0 += String(decoding: event.bytes, as: UTF8.self) } }
        let text = sent.withLock { $0 }
        #expect(text.hasPrefix("event: heartbeat") && text.count < 100_000 && text.contains("401") == (later == nil))
    }

    @Test func anEventCannotContainAnother() throws {
        #expect(try ServerEvent("a\n", id: "1\r\n\n2").bytes == Array("id: 12\ndata: \"a\\n\"\n\n".utf8))
    }

    @Test func mutatedRequestsNeverFailTheServer() async throws {
        var random = SplitMix64(seed: 1)
        func mutated(_ text: String) -> [UInt8] {
            var bytes = Array(text.utf8)
            for _ in 0...random.next(below: 3) {
                let place = random.next(below: bytes.count)
                let choices = [
                    [], [UInt8(random.next(below: 256))], Array(bytes[random.next(below: bytes.count)...].prefix(2)),
                ]
                bytes.replaceSubrange(place...place, with: choices[random.next(below: 3)])
            }
            return bytes
        }
        let table = try Shop().table()
        let body = #"{"name":"é\ud83d\ude00","count":1e2,"time":"2026-01-01T00:00:00.0Z","labels":{"\u00e9":-0.5e308}}"#
        var statuses: Set<Int> = []
        for _ in 0..<1_500 {
            let put = CallHead(method: "PUT", target: "/orders/a", headers: Shop.headers)
            statuses.insert(await table.answer(put, body: mutated(body)).status)
            let target = "/" + String(decoding: mutated("orders?limit=%31&cursor=cOQ"), as: UTF8.self)
            statuses.insert(await table.answer(CallHead(method: "GET", target: target, headers: Shop.headers)).status)
        }
        #expect(statuses == [200, 400])
    }
}
