import NIOCore
import NIOHTTP1

extension WebClient.Answer {
    /// An answer of which nothing has arrived yet.
    package static var empty: Self { Self(status: 0, headers: [:], body: []) }

    /// The headers by their names in lower case. Of a repeated header, the last value counts.
    package var headersByName: [String: String] {
        Dictionary(headers.map { ($0.name.lowercased(), $0.value) }) { _, last in last }
    }

    /// Adds the next piece of a streamed answer, and throws if the body would pass the limit.
    package mutating func append(_ piece: WebClient.Piece, limitMebibytes: Int) throws {
        switch piece {
        case .head(let status, let headers):
            self.status = status
            self.headers = headers
        case .body(let bytes):
            guard body.count + bytes.readableBytes <= limitMebibytes << 20 else {
                throw WebClient.Failure.unacceptable("the answer is longer than \(limitMebibytes) MiB")
            }
            body += Array(buffer: bytes)
        }
    }
}
