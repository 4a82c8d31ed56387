import EtcdClient
import Foundation
import MessageQueues

/// An HTTP status with a line of JSON. A refusal is thrown.
struct WebReply: Error {
    var status = 204
    var body = Data()

    static let noContent = WebReply()

    private init() {}

    init(_ status: Int = 200, json value: some Encodable) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        self.status = status
        body = try encoder.encode(value) + [UInt8(ascii: "\n")]
    }

    init(_ status: Int, error text: String) {
        self.status = status
        body = (try? WebReply(json: ["error": text]).body) ?? Data()
    }

    init(_ error: any Error) {
        switch error {
        case let reply as WebReply: self = reply
        case let error as QueueError:
            let status =
                switch error.kind {
                case .invalid: 400
                case .notFound: 404
                case .claimLost: 409
                case .tooLarge: 413
                case .full: 429
                case .damaged: 500
                }
            self.init(status, error: error.description)
        case let error as EtcdError where error.reason == .noSpace:
            self.init(507, error: "the store is full; its operator must free some space")
        default: self.init(503, error: "the store did not answer; try again: \(error)")
        }
    }
}
