import ClusterBuilding
import ClusterPlanning
import Foundation
import HostPort
import LaunchModel
import Operations
import Synchronization
import TLS
import Waiting

/// A cluster as this computer finds it.
struct OutsideView: Sendable {
    /// This computer's clock before and after it has asked for the facts.
    var askedAt, answeredAt: Timestamp
    /// The addresses of each name. One is missing if no name server has answered in time.
    var addresses: [String: [String]] = [:]
    /// The connections that were tried, each under its ingress node's own address.
    var doors: [WebPortObservation] = []
    var handshakes: [Handshake] = []
    /// The ingress nodes' addresses that the caller tries and explains itself.
    var skipped: Set<String> = []
    /// Whether this computer needs a proxy, so that a direct connection may fail for that alone.
    var usesProxy = false
}

extension OutsideView {
    private final class Answers: Sendable {
        let all = Mutex<[String: [String]]>([:])
        let ended = Mutex(0)
    }

    private static let resolverPatience = Duration.seconds(4)
    private static let mostNames = 128
    private static let mostConnections = 128
    private static let handshakesAtOnce = 32
    /// A node names its own address, which must not lead this computer to a service beside it.
    private static let closedNetworks: [IPNetwork] =
        (["169.254.0.0/16", "fe80::/10", "0.0.0.0", "::"] + HostAddresses.ofCloudMetadata).compactMap { IPNetwork($0) }

    /// Looks the cluster's names up, and connects to its ingress nodes.
    ///
    /// - Parameter isLocal: the cluster runs on this computer, so an address of loopback means the same to both.
    mutating func look(at facts: CheckupFacts, isLocal: Bool, environment: [String: String]) async {
        usesProxy = ["https_proxy", "HTTPS_PROXY"].contains { environment.setting($0) != nil } && !isLocal
        let ofIngress = facts.domain.addresses.filter { !IPNetwork.isAddress($0) }
        addresses = await Self.resolve(Array((ofIngress + facts.hosts).prefix(Self.mostNames)))
        var calls: [(sighting: WebPortObservation, ip: String)] = []
        var httpsCalls: [(sighting: WebPortObservation, ip: String)] = []
        for ingress in facts.check?.doors ?? [] where !skipped.contains(ingress.address) {
            let all = ips(of: ingress.address)
            guard let ip = all.first(where: { !$0.contains(":") }) ?? all.first,
                Self.mayCall(ip, isLocal: isLocal)
            else { continue }
            for port in ingress.ports where (1...65_535).contains(port) {
                let observation = WebPortObservation(
                    server: ingress.node ?? "", address: ingress.address, port: port, answer: .silent)
                calls.append((observation, ip))
                if ingress.servesHTTPS(at: port) { httpsCalls.append((observation, ip)) }
            }
        }
        doors = await Self.knock(Array(calls.prefix(Self.mostConnections)))
        let open = httpsCalls.filter { call in
            var accepted = call.sighting
            accepted.answer = .accepted
            return doors.contains(accepted)
        }
        // No browser trusts the cluster's own authority, so its certificates need no look.
        let hosts = facts.certificates.filter { ($0.certificate?.source ?? .authority) != .authority }
        handshakes = await Self.shakeHands(for: hosts.compactMap(\.host), with: open)
    }

    /// Returns a name that a host stands for. A resolver and a certificate's check refuse the star.
    static func example(of host: String) -> String { host.replacingOccurrences(of: "*", with: "any-name") }

    /// Whether this computer may connect to an address that the cluster has named.
    static func mayCall(_ ip: String, isLocal: Bool) -> Bool {
        // A resolver may answer with a zone, as in `fe80::1%eth0`. No range would match that text.
        guard IPNetwork.isAddress(ip), isLocal || !HostAndPort.isLoopback(ip) else { return false }
        return !closedNetworks.contains { $0.contains(ip) }
    }

    /// Returns the IP addresses of a host name, or the address itself.
    func ips(of host: String) -> [String] { IPNetwork.isAddress(host) ? [host] : addresses[host] ?? [] }

    private static func knock(_ calls: [(sighting: WebPortObservation, ip: String)]) async -> [WebPortObservation] {
        await withTaskGroup(of: WebPortObservation.self) { group in
            for call in calls {
                group.addTask {
                    var sighting = call.sighting
                    sighting.answer = await IngressCheck.knock(at: call.ip, port: sighting.port)
                    return sighting
                }
            }
            var observations: [WebPortObservation] = []
            for await sighting in group { observations.append(sighting) }
            return observations
        }
    }

    private static func shakeHands(for hosts: [String], with ingressNodes: [(sighting: WebPortObservation, ip: String)])
        async
        -> [Handshake]
    {
        guard !hosts.isEmpty, !ingressNodes.isEmpty, let client = try? TLSClient() else { return [] }
        // Connections are limited, so try every host at one ingress node before the next ingress node.
        let pairs = ingressNodes.lazy.flatMap { ingress in hosts.lazy.map { (door: ingress, host: $0) } }.prefix(
            mostConnections)
        var made: [Handshake] = []
        // An ingress node limits the connections of one caller.
        await withTaskGroup(of: Handshake.self) { group in
            for (index, pair) in pairs.enumerated() {
                if index >= handshakesAtOnce, let done = await group.next() { made.append(done) }
                let handshake = Handshake(host: pair.host, door: pair.door.sighting.address)
                let (ip, port) = (pair.door.ip, pair.door.sighting.port)
                group.addTask { await handshake.made(at: ip, port: port, by: client) }
            }
            for await done in group { made.append(done) }
        }
        return made.sorted { $0.door < $1.door }
    }

    /// A look-up cannot be cancelled, so each has a thread that is left behind if it is late.
    private static func resolve(_ names: [String]) async -> [String: [String]] {
        let answers = Answers()
        for name in names {
            Thread.detachNewThread {
                let found = HostAddresses.resolve(example(of: name))
                answers.all.withLock { $0[name] = found }
                answers.ended.withLock { $0 += 1 }
            }
        }
        _ = try? await poll(every: .milliseconds(20), atMost: resolverPatience) {
            answers.ended.withLock { $0 == names.count }
        }
        return answers.all.withLock { $0 }
    }
}
