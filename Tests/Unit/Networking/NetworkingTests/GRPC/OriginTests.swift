import GRPC
import Testing

/// The origin decides whether a client may send a write again, so it is checked on a real connection.
@Suite struct OriginTests {
    private func origin(_ client: RPCClient, _ method: TestMethod, _ message: [UInt8] = []) async -> RPCError.Origin? {
        let error = await #expect(throws: RPCError.self) { try await client.unary(path: method.path, message: message) }
        return error?.origin
    }

    @Test func aCallInFlightIsLostAndTheNextIsNeverSent() async throws {
        try await withServer { server in
            let client = try await server.client()
            #expect(await origin(client, .fail, [UInt8(GRPCStatus.Code.unavailable.rawValue)]) == .server)
            let inFlight = Task { await origin(client, .hang) }
            try await eventually("the call arrives") { server.journal.count("hanging") == 1 }
            await client.close()
            #expect(await inFlight.value == .connectionLost)
            #expect(await origin(client, .unary) == .neverSent)
        }
    }
}
