import Foundation
import Refusals
import WebClient

/// Why a call to a gateway has failed.
public struct GatewayError: Error, Sendable, CustomStringConvertible {
    /// The status of the gateway's own answer; nil if it gave none.
    public private(set) var status: Int?
    /// The part that a 503 misses: `store`, `database`, `analytics` or `agent`.
    public private(set) var part: String?
    /// The gateway's reason as a value; nil if it gave no answer, or is of release 0.2.
    public private(set) var cause: RefusalCause?
    /// Says what happened and what to do, in one line.
    public private(set) var description: String
    /// A line for each fault of the request, with its place.
    public private(set) var faults: [String] = []
    /// The field of the request that is wrong, if there is only one.
    public private(set) var onlyFault: (field: String, message: String)?
    /// Whether the gateway, its store or its database is unreachable, so that a later call may succeed.
    public private(set) var isOutage = false
    private(set) var mayHaveBeenDone = false
    private var faultyFields: [String] = []

    init(_ description: String, status: Int? = nil) {
        self.description = description
        self.status = status
    }

    init(_ failure: WebClient.Failure, from address: GatewayAddress) {
        switch failure {
        case .unreachable(let reason): self.init(away: address, reason)
        case .timedOut: self.init(away: address, "it does not answer in time")
        case .unacceptable(let reason): self.init("\(address) is no megam-gateway: \(reason)")
        }
    }

    /// Reads a problem (RFC 9457). Any other body comes from a balancer, or from a server that is no gateway.
    init(status: Int, body: [UInt8], location: String? = nil, from address: GatewayAddress) {
        struct Problem: Decodable {
            var status: Int
            var detail: String
            var part: String?
            var errors: [Fault]?
            var cause: RefusalCause?
        }
        if let problem = try? JSONDecoder().decode(Problem.self, from: Data(body)) {
            self.init(problem.detail, status: problem.status)
            part = problem.part
            cause = problem.cause
            faults = (problem.errors ?? []).map(\.text)
            faultyFields = (problem.errors ?? []).map(\.field)
            if faults.count == 1, let fault = problem.errors?.first { onlyFault = (fault.field, fault.message) }
            isOutage = problem.status == 503 && [nil, "store", "database"].contains(part)
        } else if (502...504).contains(status) {
            self.init(away: address, "HTTP \(status)")
        } else if status == 413 {
            self.init("a proxy before \(address) finds the request too large; let it take bodies of 1 MiB or more")
        } else if let location {
            self.init("\(address) redirects to \(location); log in with the gateway's own URL")
        } else {
            self.init("\(address) answers HTTP \(status), and not as a megam-gateway; check the URL and any proxy")
        }
    }

    private struct Fault: Decodable {
        var field, message: String
        var file: String?
        var line, column: Int?

        var text: String {
            let place = [line, column].compactMap { $0.map { ":\($0)" } }.joined()
            return (file.map { "\($0)\(place): " } ?? "") + "\(field): \(message)"
        }
    }

    private init(away address: GatewayAddress, _ reason: String) {
        self.init("the gateway \(address) cannot be reached: \(reason)")
        isOutage = true
    }

    /// Whether every fault of the request is in a field of this name, at any depth.
    package func refuses(onlyFields names: [String]) -> Bool {
        !faultyFields.isEmpty && faultyFields.allSatisfy { field in names.contains { field.hasSuffix(".\($0)") } }
    }

    /// Notes that the call was a change, and may have arrived.
    mutating func noteDoubt() {
        mayHaveBeenDone = true
        // Add the warning only if the gateway gave no answer. Its own answers already say when a change may have been made.
        if status == nil { description += "; it may have been done all the same, look before you repeat it" }
    }
}
