import SeededRandom
import Testing

@testable import GatewayClient

@Test func eventsDoNotDependOnHowTheirBytesArrive() throws {
    let sound = Array(": note\n\nevent: a\r\ndata: 1\r\ndata:2\r\n\r\nid: 7\ndata\n\ndata: cut".utf8)
    func parse(_ pieces: [ArraySlice<UInt8>], limit: Int = 100) throws -> [EventParser.Event] {
        var parser = EventParser(mostEventBytes: limit)
        return try pieces.flatMap { try parser.events(endingIn: Array($0)) }
    }
    #expect(try parse([sound[...]]) == [.init(name: "a", data: Array("1\n2".utf8)), .init()])
    #expect(throws: GatewayError.self) { try parse([sound[...]], limit: 8) }
    var random = SplitMix64(seed: 1)
    for _ in 0..<500 {
        var bytes = sound
        func place() -> Int { Int.random(in: sound.indices, using: &random) }
        for _ in 0..<3 { bytes[place()] = sound[place()] }
        bytes[place()] = .random(in: 0...255, using: &random)
        let cut = place()
        #expect(try parse([bytes[..<cut], bytes[cut...]]) == parse([bytes[...]]))
    }
}

@Test func aNameStaysOneSegmentOfItsURL() throws {
    let address = try #require(GatewayAddress("https://example.com/megam/#/login?token=t"))
    let url = try address.url(["a/b?", "é"], ["text": "1+1 &", "none": nil])
    #expect("\(url)" == "https://example.com/megam/v2/a%2Fb%3F/%C3%A9?text=1%2B1%20%26")
    for name in ["", ".."] { #expect(throws: GatewayError.self) { try address.url(["assemblies", name], [:]) } }
    for text in ["example.com", "ftp://a", "http://me:pw@a", "http://a?b"] { #expect(GatewayAddress(text) == nil) }
    let urls = ["http://127.0.0.1:9", "http://[::1]", "https://a", "http://127.example.com"]
    #expect(urls.map { GatewayAddress($0)?.isExposed } == [false, false, false, true])
}
