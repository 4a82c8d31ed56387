import Foundation
import LaunchModel

/// A place to which the engine sends messages. Its URL may be a secret, so no answer has this record.
package struct Channel: Record, CustomStringConvertible {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        case mail, slack, ntfy, webhook
        /// It gets no messages, but a request at an interval while the cluster works.
        case heartbeat
    }

    /// A channel's name among those of its owner.
    package struct ID: Hashable, Comparable, Sendable, CustomStringConvertible {
        /// Owns the admins' channels. No organisation can have this name.
        package static let admins = "@admins"

        package var owner: String
        package var name: String

        /// - Parameter organisation: nil for the admins.
        package init(_ name: String, of organisation: String?) {
            owner = organisation ?? Self.admins
            self.name = name
        }

        package var organisation: String? { owner == Self.admins ? nil : owner }
        package var description: String { "\(owner)/\(name)" }
        package static func < (a: Self, b: Self) -> Bool { (a.owner, a.name) < (b.owner, b.name) }
    }

    /// The envelope and the login for an SMTP server.
    package struct Mail: Record {
        package var from: String
        package var to: [String]
        package var login: String?
        /// The server is a relay without STARTTLS.
        package var isPlain: Bool

        package init(from: String, to: [String], login: String?, isPlain: Bool) {
            self.from = from
            self.to = to
            self.login = login
            self.isPlain = isPlain
        }
    }

    package var kind: Kind
    package var url: String
    /// The URL's host.
    package var host: String
    /// The password for mail, the token for ntfy, or the key that signs a webhook.
    package var secret: String?
    package var mail: Mail?
    /// The interval of a heartbeat.
    package var everySeconds: Int?
    /// An admins' channel that hears nothing about assemblies.
    package var isClusterOnly = false
    /// The address at which its author has reached the web UI. Links use it if the web UI has no host name.
    package var page: String?
    package var addedAt: Timestamp
    package var by: String?

    package init(_ kind: Kind, url: String, host: String, addedAt: Timestamp) {
        self.kind = kind
        self.url = url
        self.host = host
        self.addedAt = addedAt
    }

    package var description: String { "\(kind.rawValue) at \(host)" }

    /// Returns the bytes of a webhook's secret, which is `whsec_` and 24 to 64 bytes in Base64; nil for another text.
    package static func signingKey(_ secret: String) -> [UInt8]? {
        guard secret.hasPrefix("whsec_"), let key = Data(base64Encoded: String(secret.dropFirst(6))) else { return nil }
        return (24...64).contains(key.count) ? Array(key) : nil
    }

    func hears(_ incident: Incident, as id: ID) -> Bool {
        guard kind != .heartbeat else { return false }
        guard let organisation = id.organisation else { return !isClusterOnly || incident.finding.organisation == nil }
        return incident.concerns(organisation)
    }
}

/// The results of a channel's deliveries. The engine writes it only when they change.
package struct ChannelStatus: Record {
    /// When the last message was accepted. A heartbeat does not count.
    package var deliveredAt: Timestamp?
    /// Why the last attempt has failed. It holds no secret, and nothing of the receiver's answer but its status.
    package var failure: String?
    package var failingSince: Timestamp?
    /// The id of the last test message that was tried, and why that has failed.
    package var test, testFailure: String?
    /// The number of messages that were given up.
    package var dropped = 0

    package init() {}
}

/// A message in a channel's outbox.
package struct Delivery: Record {
    package enum Event: String, Codable, Sendable, CaseIterable { case opened, reminder, closed, test }

    /// It stays the same through retries, so that a receiver can drop a message that it has got twice.
    package var id: String
    package var event: Event
    package var time: Timestamp
    /// nil for a test.
    package var incident: IncidentReport?

    package init(id: String, event: Event, time: Timestamp, incident: IncidentReport? = nil) {
        self.id = id
        self.event = event
        self.time = time
        self.incident = incident
    }
}
