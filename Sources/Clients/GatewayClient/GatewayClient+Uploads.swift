import Foundation

extension GatewayClient {
    private struct Piece: Encodable {
        let offset: Int
        let data: Data
    }

    /// nginx refuses larger bodies by default.
    private static let largestBodyBytes = 1 << 20
    private static let pieceBytes = 512 << 10

    /// Sends a large body ahead in pieces, and returns the id for the call's `?upload=`.
    ///
    /// - Returns: nil if the call must carry the body itself, because it is small or the gateway is of release 0.2.
    func upload(_ body: [UInt8]) async throws -> String? {
        guard body.count > Self.largestBodyBytes else { return nil }
        let id = UUID().uuidString
        for offset in stride(from: 0, to: body.count, by: Self.pieceBytes) {
            let piece = Piece(offset: offset, data: Data(body[offset...].prefix(Self.pieceBytes)))
            do {
                try await perform(.put, ["uploads", id], body: piece, mayRepeat: true)
            } catch let error as GatewayError where offset == 0 && error.status == 404 {
                return nil
            }
        }
        return id
    }
}
