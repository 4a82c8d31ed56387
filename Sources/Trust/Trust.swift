// # Trust: who belongs to a secure cluster, as machines and clients know it
//
// ```
//   JoinURL ──▶ Applicant ── Join, Renew ──▶ a voter (TrustService) ──▶ records in /gulp/trust/
//                   │                              ▲
//              MachineTrust: DATA/trust/           └── TrustCall: gulpctl, agents, the engine
// ```
//
// `MachineTrust` is one gulpd's key, certificate and list of revocations, and on a voter also the `Keyring`.
// `TrustRecords` are the keys in the store. `TrustCall` lists the calls that voters answer.
//
// The manual is docs/security.md, and docs/contributing/decisions/secure-clusters.md gives the reasons.
import Foundation

/// The JSON of all records, calls and files of this module.
package enum TrustJSON {
    package static func bytes(of value: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        encoder.dateEncodingStrategy = .iso8601
        return Array(try encoder.encode(value))
    }

    package static func value<Value: Decodable>(_ type: Value.Type = Value.self, from bytes: [UInt8]) throws -> Value {
        let decoder = JSONDecoder()
        decoder.dateDecodingStrategy = .iso8601
        return try decoder.decode(type, from: Data(bytes))
    }
}

/// How long certificates last. Each is renewed after a third of that.
package enum Lifetimes {
    /// The lifetime of the certificates of a machine and of the programs on it: three days.
    package static let machine: TimeInterval = 3 * 86_400
    /// The lifetime of a component's certificate. It is long because many programs read their certificate only once. That is
    /// safe, because the certificate's rights end with the instance's assignment.
    package static let component: TimeInterval = 365 * 86_400
    /// The default lifetime of a person's certificate.
    package static let person: TimeInterval = 90 * 86_400
    package static let longestOfPerson: TimeInterval = 10 * 365 * 86_400
}
