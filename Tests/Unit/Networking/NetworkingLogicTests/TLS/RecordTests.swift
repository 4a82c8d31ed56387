import FuzzTargets
import NIOCore
import NIOEmbedded
import SeededRandom
import TLS
import Testing

/// The handler after its handshake.
@Suite struct RecordTests {
    private func established(_ version: TLSVersion = .tls13) throws -> EmbeddedTLS {
        let link = try EmbeddedTLS(version)
        try link.carry()
        try #require(link.server.identity != nil && link.client.identity != nil)
        return link
    }

    @Test func theSmallWritesOfOneFlushShareARecord() throws {
        let link = try established()
        let before = link.server.sent.count
        for _ in 0..<100 { link.server.channel.write(ByteBuffer(string: "0123456789"), promise: nil) }
        link.server.channel.flush()
        try link.carry()
        // A record of TLS 1.3 adds 22 bytes.
        #expect(Array(link.server.sent[before...]) == [1022])
        #expect(link.client.received.readableBytes == 1000)
    }

    /// The peer transport writes while the channel is writable, and flushes only then.
    @Test func lessThanARecordIsHiddenFromTheChannelBeforeAFlush() throws {
        let link = try established()
        for count in 1...100 {
            link.server.channel.write(ByteBuffer(repeating: 1, count: 5000), promise: nil)
            let seen = try link.server.channel.getOption(.bufferedWritableBytes).wait()
            #expect(seen > count * 5000 - (16 << 10))
        }
    }

    @Test(arguments: [TLSVersion.tls12, .tls13], 1...4 as ClosedRange<UInt64>)
    func anyWritesArriveWholeAndInOrder(version: TLSVersion, seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let link = try EmbeddedTLS(version)
        var expected = ByteBuffer()
        var promises: [EventLoopFuture<Void>] = []
        for index in 0..<60 {
            let size = [0, 1, 100, 16383, 16384, 16385, 200_000].randomElement(using: &random) ?? 0
            let bytes = ByteBuffer(repeating: UInt8(index), count: size)
            expected.writeImmutableBuffer(bytes)
            if index % 5 == 0 {
                promises.append(link.client.channel.write(bytes))
            } else {
                link.client.channel.write(bytes, promise: nil)
            }
            guard index == 59 || Int.random(in: 0..<4, using: &random) == 0 else { continue }
            link.client.channel.flush()
            try link.carry { bytes in
                var rest = bytes
                let first = rest.readSlice(length: .random(in: 0...bytes.readableBytes, using: &random))
                return [first ?? ByteBuffer(), rest]
            }
        }
        #expect(link.server.received == expected)
        for promise in promises { try promise.wait() }
    }

    @Test(arguments: [TLSVersion.tls12, .tls13]) func closingTellsTheOtherSide(version: TLSVersion) throws {
        let link = try established(version)
        link.server.channel.write(ByteBuffer(string: "last"), promise: nil)
        link.server.channel.close(promise: nil)
        // Only bytes pass between the two, so nothing but close_notify can close the client.
        try link.carry()
        #expect(link.client.received == ByteBuffer(string: "last"))
        #expect(!link.client.channel.isActive && link.client.failure == nil)
    }

    @Test func aWriteFailsIfItsHandshakeDoes() throws {
        let link = try EmbeddedTLS(.tls13)
        let written: EventLoopFuture<Void> = link.client.channel.writeAndFlush(ByteBuffer(string: "early"))
        link.client.channel.pipeline.fireChannelRead(ByteBuffer(string: "HTTP/1.1 400 Bad Request\r\n\r\n"))
        #expect(link.client.failure?.reason == .plainText)
        #expect(throws: ChannelError.self) { try written.wait() }
    }

    @Test func onlyAnUnfinishedHandshakeHasADeadline() throws {
        let stalled = try EmbeddedTLS(.tls13)
        let finished = try established()
        stalled.server.channel.embeddedEventLoop.advanceTime(by: .seconds(9))
        #expect(stalled.server.channel.isActive)
        for link in [stalled, finished] { link.server.channel.embeddedEventLoop.advanceTime(by: .seconds(11)) }
        #expect(stalled.server.failure?.reason == .timedOut && !stalled.server.channel.isActive)
        #expect(finished.server.channel.isActive)
    }
}
