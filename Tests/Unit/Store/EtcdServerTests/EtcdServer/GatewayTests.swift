import EtcdAPI
import Foundation
import GRPC
import NIOCore
import SeededRandom
import Testing

@testable import EtcdServer

@Suite struct GatewayTests {
    private func objects(_ text: String) throws -> [String] {
        var objects = JSONObjects(ByteBuffer(string: text))
        var found: [String] = []
        while let object = try objects.next() { found.append(String(decoding: object, as: UTF8.self)) }
        return found
    }

    @Test func aBodyIsCutIntoItsObjects() throws {
        #expect(try objects("") == [])
        #expect(try objects(" \r\n\t") == [])
        #expect(try objects(#"{"a":{"b":"}{\"}"}} {}"#) == [#"{"a":{"b":"}{\"}"}}"#, "{}"])
        // An unterminated object is passed on, and its parser reports the error.
        #expect(try objects(#"{"a":"\"#) == [#"{"a":"\"#])
        #expect(throws: GRPCStatus.self) { try objects("{} [1]") }
    }

    @Test func aRequestComesOutAsGRPCWouldHaveBroughtIt() throws {
        let route = try #require(GatewayRoute.at("/v3/kv/range"))
        let json = #"{"key":"YQ==","limit":"7","sortOrder":"DESCEND","serializable":true,"unknown":[{}]}"#
        let bytes = try route.message(of: Array(json.utf8), limit: 1000)
        let request = try Etcdserverpb_RangeRequest(serializedBytes: Array(bytes.readableBytesView))
        #expect(
            request
                == .with {
                    $0.key = Data("a".utf8)
                    $0.limit = 7
                    $0.sortOrder = .descend
                    $0.serializable = true
                })
        #expect(throws: GRPCStatus(.resourceExhausted, "grpc: received message larger than max (9 vs. 8)")) {
            try route.message(of: Array(json.utf8), limit: 8)
        }
    }

    @Test(arguments: [
        (#"{"key":"Zm9v\n","value":"Y\r\nmFy\n"}"#, #"{"key":"Zm9v","value":"YmFy"}"#),
        (#"{"key":"Zm9v\/\n", "limit" : 1}"#, #"{"key":"Zm9v/", "limit" : 1}"#),
        (#"{"key":"Zm9v"}"#, nil), (#"{"name":"a b\n"}"#, nil), (#"{"name":"a\t\n"#, nil), (#"""#, nil), (#""\"#, nil),
    ])
    func lineEndsAreTakenOutOfBase64Alone(json: String, joined: String?) {
        #expect(Base64Lines.joined(in: Array(json.utf8)).map { String(decoding: $0, as: UTF8.self) } == joined)
    }

    /// Nothing that a client sends ends the process: neither what is no JSON nor what is nested without end.
    @Test func hostileBodiesAreRefused() throws {
        let route = try #require(GatewayRoute.at("/v3/kv/txn"))
        let deep = String(repeating: #"{"success":[{"request_txn":"#, count: 50_000)
        var random = SplitMix64(seed: 7)
        let valid = Array(#"{"success":[{"request_put":{"key":"YQ==","lease":"-1"}}]}"#.utf8)
        var refused = 0
        for body in [Array(deep.utf8)]
            + (0..<2_000).map({ _ in
                var damaged = valid
                for _ in 0...2 {
                    damaged[Int.random(in: 0..<damaged.count, using: &random)] = UInt8.random(
                        in: 0...255, using: &random)
                }
                return damaged
            })
        {
            var objects = JSONObjects(ByteBuffer(bytes: body))
            do {
                while let object = try objects.next() { _ = try route.message(of: object, limit: 1 << 20) }
            } catch {
                refused += 1
                #expect(error.code == .invalidArgument)
            }
        }
        #expect(refused > 1_000)
    }

    @Test func textsAreEscaped() throws {
        let text = "a \"b\" \\ \n \u{1} ü"
        let parsed = try JSONSerialization.jsonObject(with: Data(jsonString(text).utf8), options: .fragmentsAllowed)
        #expect(parsed as? String == text)
    }
}
