import NIOCore
import Testing

@testable import GRPC

/// Messages compressed by gzip, as etcd takes and gives them.
@Suite struct CompressionTests {
    private func compressed(_ text: String) throws -> [UInt8] {
        let short = Array(text.utf8).withUnsafeBytes(Gzip.compress)
        return Array(try #require(short).readableBytesView)
    }

    private func framed(_ bytes: [UInt8]) -> [UInt8] {
        [1] + [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: bytes.count >> $0) } + bytes
    }

    @Test func aClientThatCompressesIsAnsweredInKind() async throws {
        let long = String(repeating: "all work and no play ", count: 50)
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            let gzip = [("grpc-encoding", "gzip"), ("grpc-accept-encoding", "identity,gzip")]
            try await connection.send(
                Frame.preface + Frame.request(TestMethod.unary.path, streamID: 1, more: gzip).bytes
                    + Frame.body(framed(try compressed(long)), streamID: 1).bytes
                    // The encoding says what may be, the flag of each message what is.
                    + Frame.request(TestMethod.stream.path, streamID: 3, more: gzip).bytes
                    + Frame.body(Frame.message("short") + framed(try compressed(long)), streamID: 3).bytes)
            let answer = try await connection.answer(1)
            #expect(answer["grpc-encoding"] == "gzip")
            #expect(answer.body.first == 1 && answer.body.count < 100)
            let text = Gzip.decompress(ByteBuffer(bytes: answer.body.dropFirst(5)), maxBytes: 10_000)
            #expect(text == .success(ByteBuffer(string: long)))
            #expect(try await connection.answer(3).body == Frame.message("short") + answer.body)
            await connection.close()
        }
    }

    @Test(arguments: ["", "x", "echo short"]) func aTextThatGrowsIsCompressedOnlyOnDemand(text: String) {
        let bytes = Array(text.utf8)
        let shorter = bytes.withUnsafeBytes { Gzip.compress($0) }
        #expect(shorter == nil)
        let packed = bytes.withUnsafeBytes { Gzip.compressAlways($0) }
        #expect(Gzip.decompress(packed, maxBytes: 100) == .success(ByteBuffer(string: text)))
    }

    @Test func anUnknownEncodingIsRefusedWithThoseThatAreKnown() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(
                Frame.preface
                    + Frame.request(TestMethod.unary.path, streamID: 1, more: [("grpc-encoding", "zstd")]).bytes
                    + Frame.body(Frame.message("x", flags: 1), streamID: 1).bytes)
            let answer = try await connection.answer(1)
            #expect(
                answer.summary == ["200", "12", "grpc: Decompressor is not installed for grpc-encoding \"zstd\""])
            #expect(answer["grpc-accept-encoding"] == "identity,gzip")
            await connection.close()
        }
    }

    @Test func aTextIsNoLongerThanAMessageMayBe() async throws {
        var options = RPCServerOptions()
        options.maxReceiveBytes = 100_000
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            let gzip = [("grpc-encoding", "gzip")]
            let bomb = framed(try compressed(String(repeating: "0", count: 50 << 20)))
            #expect(bomb.count < 100_000 * 3)
            let broken = framed(Array("no gzip".utf8))
            var bytes = Frame.preface + Frame.request(TestMethod.unary.path, streamID: 1, more: gzip).bytes
            let small = framed(try compressed(String(repeating: "0", count: 100_001)))
            bytes += Frame.body(small, streamID: 1).bytes
            bytes += Frame.request(TestMethod.unary.path, streamID: 3, more: gzip).bytes
            bytes += Frame.body(broken, streamID: 3).bytes
            try await connection.send(bytes)
            #expect(
                try await connection.answer(1).summary == [
                    "200", "8", "grpc: received message after decompression larger than max (100001 vs. 100000)",
                ])
            #expect(
                try await connection.answer(3).summary == [
                    "200", "13", "grpc: failed to decompress the received message",
                ])
            await connection.close()
        }
    }
}
