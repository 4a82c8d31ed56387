import Foundation

/// A machine that the authority has admitted.
package struct Machine: Hashable, Sendable, Codable {
    package enum Role: String, Sendable, Codable, CaseIterable {
        /// It may become a voter, and holds the cluster's keys also while it is a proxy.
        case voter
        /// It never holds the store's data or the cluster's keys.
        case worker
    }

    package let role: Role
    /// The name of its node and its member.
    package let name: String
    /// The fingerprint of its key. A machine that joins again under the same name has another.
    package let id: String

    package init(role: Role, name: String, id: String) {
        self.role = role
        self.name = name
        self.id = id
    }

    /// Whether a machine may have this name. Rights are ranges of keys that contain the name, so it must not have a slash.
    package static func isValid(name: String) -> Bool {
        (1...253).contains(name.utf8.count)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }
}

/// The holder of a certificate from a cluster's authority. The certificate carries it as its only URI.
package enum Identity: Hashable, Sendable {
    /// The programs that get their credentials from the voter on which they run.
    package enum Program: String, Sendable, Codable, CaseIterable {
        /// Root's `gulpctl` and `megam`.
        case admin
        case engine, gateway, analytics
    }

    /// A gulpd: member or proxy, and agent.
    case machine(Machine)
    case program(Program, on: Machine)
    /// One assignment of an instance. `assignment` is its `create_revision`, which is also the fencing token.
    case component(instance: String, assignment: Int64, on: Machine)
    /// A user of etcd's tables. `id` is the fingerprint of the certificate's key.
    case person(name: String, id: String)

    /// The start of the token by which a proxy names a caller whose certificate it has verified.
    package static let delegationPrefix = "gulp-for:"

    package var machine: Machine? {
        switch self {
        case .machine(let machine), .program(_, let machine), .component(_, _, let machine): machine
        case .person: nil
        }
    }

    /// The entry in the list of revocations that ends this identity. A machine's also ends its programs and components.
    package var revocationID: String {
        switch self {
        case .machine(let machine), .program(_, let machine), .component(_, _, let machine): machine.id
        case .person(_, let id): id
        }
    }

    /// Such as `gulp:worker/vm4/ID/component/shop.web.0/17`.
    package var uri: String {
        func path(_ machine: Machine) -> [String] { [machine.role.rawValue, machine.name, machine.id] }
        let parts: [String] =
            switch self {
            case .machine(let machine): path(machine)
            case .program(let program, let machine): path(machine) + ["program", program.rawValue]
            case .component(let instance, let assignment, let machine):
                path(machine) + ["component", instance, "\(assignment)"]
            case .person(let name, let id): ["person", name, id]
            }
        let escaped = parts.map { $0.addingPercentEncoding(withAllowedCharacters: Self.unreserved) ?? "" }
        return Self.scheme + escaped.joined(separator: "/")
    }

    /// Reads the URIs of a verified certificate. Returns nil unless there is exactly one, and it is an identity.
    package init?(uris: [String]) {
        guard uris.count == 1, let uri = uris.first else { return nil }
        self.init(uri: uri)
    }

    /// Accepts only the spelling that ``uri`` gives.
    package init?(uri: String) {
        guard uri.utf8.count <= Self.maxURIBytes, uri.hasPrefix(Self.scheme) else { return nil }
        let parts = uri.dropFirst(Self.scheme.count).split(separator: "/").compactMap(\.removingPercentEncoding)
        guard let identity = Self.identity(parts), identity.uri == uri else { return nil }
        self = identity
    }

    private static func identity(_ parts: [String]) -> Identity? {
        guard parts.count >= 3 else { return nil }
        if parts[0] == "person" { return .person(name: parts[1], id: parts[2]) }
        guard let role = Machine.Role(rawValue: parts[0]) else { return nil }
        let machine = Machine(role: role, name: parts[1], id: parts[2])
        switch parts.count {
        case 3: return .machine(machine)
        case 5 where role == .voter: return Program(rawValue: parts[4]).map { .program($0, on: machine) }
        case 6: return Int64(parts[5]).map { .component(instance: parts[4], assignment: $0, on: machine) }
        default: return nil
        }
    }

    private static let scheme = "gulp:"
    private static let maxURIBytes = 4096
    private static let unreserved = CharacterSet(
        charactersIn: "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~")
}

extension Identity: CustomStringConvertible {
    package var description: String {
        switch self {
        case .machine(let machine): "\(machine.role.rawValue) \(machine.name)"
        case .program(let program, let machine): "\(program.rawValue) on \(machine.name)"
        case .component(let instance, _, let machine): "\(instance) on \(machine.name)"
        case .person(let name, _): "user \(name)"
        }
    }
}
