import GulpdFlags
import MemberIdentity
import TLS

/// A token at a discovery service. Each call is one attempt, and throws ``ServiceAway`` if another may succeed.
protocol Registry {
    /// The flag and its value, without passwords, for messages.
    var label: String { get }
    /// The text from which the founders' ids are computed.
    var token: String { get }

    /// Returns the size or a note; nil if there is none at this path below the token.
    func read(_ path: String) async throws -> String?
    func write(_ note: Note, _ value: String) async throws
    func list() async throws -> Listing
    /// Adds the registration unless its id is there. Returns the service's words if it refuses.
    func register(_ registration: Registration) async throws -> String?
    /// Returns when the registrations may have changed since `index`, and after half a minute at the latest.
    func wait(after index: Int64) async throws
}

/// The registrations as the service gave them, unchecked.
struct Listing {
    struct Entry: Equatable {
        var id: String
        var value: String
        var createdIndex: Int64
    }

    var entries: [Entry]
    /// The service's index or revision at the time of reading.
    var index: Int64
}

extension DiscoverySettings {
    /// Reads the files again, because certificates are renewed while a member runs.
    func makeTLSClient() throws -> TLSClient {
        try TLSClient(
            authorities: authoritiesFile.isEmpty ? nil : authoritiesFile,
            identity: keyFile.isEmpty ? nil : (certificateFile, keyFile), verifies: verifiesServer)
    }
}
