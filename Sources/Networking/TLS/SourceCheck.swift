import Glibc
import NIOConcurrencyHelpers
import NIOCore

/// etcd's check that a peer's certificate names the address from which its connection comes.
///
/// A certificate passes if it has neither addresses nor DNS names, if it has the address, if the address's reverse
/// lookup gives one of its names, or if one of its names resolves to the address.
final class SourceCheck: Sendable {
    /// The DNS. Both functions may block.
    struct Resolver: Sendable {
        var namesOfAddress: @Sendable (String) -> [String]
        var addressesOfName: @Sendable (String) -> [String]
    }

    private struct Question: Hashable {
        var names: [String]
        var address: String
    }

    private let resolver: Resolver
    private let now: @Sendable () -> NIODeadline
    private let workers = Workers(label: "tls-lookup", threads: 4)
    /// A slow DNS answers after the dialler has given up. Its next attempt finds the answer here.
    private let confirmedUntil = NIOLockedValueBox<[Question: NIODeadline]>([:])

    static let maxWaitingLookups = 64
    private static let maxResolvedNames = 32
    private static let maxConfirmed = 256
    private static let confirmationLifetime = TimeAmount.seconds(60)

    init(resolver: Resolver, now: @escaping @Sendable () -> NIODeadline = { .now() }) {
        self.resolver = resolver
        self.now = now
    }

    /// Calls `completion` once, at once or on another thread, with nil if the certificate fits.
    func check(
        _ identity: TLSIdentity, from source: SocketAddress?, completion: @escaping @Sendable (TLSError?) -> Void
    ) {
        // A local socket has no address.
        guard let address = source?.ipAddress.map(Self.unmapped) else { return completion(nil) }
        let names = identity.dnsNames + identity.ipAddresses
        if names.isEmpty || identity.ipAddresses.map(Self.unmapped).contains(address) { return completion(nil) }
        let mismatch = TLSError(
            .wrongAddress,
            "the client's certificate is for \(names.prefix(8)), but the connection comes from \(address)")
        guard !identity.dnsNames.isEmpty else { return completion(mismatch) }

        let question = Question(names: identity.dnsNames, address: address)
        if isConfirmed(question) { return completion(nil) }
        guard workers.waitingJobs < Self.maxWaitingLookups else {
            return completion(TLSError(.overloaded, "too many lookups of certificates' names wait for the DNS"))
        }
        workers.submit { completion(self.isConfirmed(question) || self.lookUp(question) ? nil : mismatch) }
    }

    private func isConfirmed(_ question: Question) -> Bool {
        confirmedUntil.withLockedValue { $0[question] }.map { $0 > now() } ?? false
    }

    private func lookUp(_ question: Question) -> Bool {
        let names = question.names.filter { !$0.utf8.contains(0) }.map(Self.canonical)
        let isNamed = resolver.namesOfAddress(question.address).map(Self.canonical).contains { found in
            names.contains { $0.hasPrefix("*.") ? found.hasSuffix($0.dropFirst()) : found == $0 }
        }
        let fits =
            isNamed
            || names.filter { !$0.hasPrefix("*.") }.prefix(Self.maxResolvedNames).contains {
                resolver.addressesOfName($0).map(Self.unmapped).contains(question.address)
            }
        guard fits else { return false }
        confirmedUntil.withLockedValue { confirmed in
            if confirmed.count >= Self.maxConfirmed { confirmed.removeAll() }
            confirmed[question] = now() + Self.confirmationLifetime
        }
        return true
    }

    private static func canonical(_ name: String) -> String {
        (name.hasSuffix(".") ? name.dropLast() : name[...]).lowercased()
    }

    /// A listener on `::` sees an IPv4 client as `::ffff:10.0.0.1`.
    private static func unmapped(_ address: String) -> String {
        address.hasPrefix("::ffff:") && address.contains(".") ? String(address.dropFirst("::ffff:".count)) : address
    }
}

extension SourceCheck.Resolver {
    static let system = Self(
        namesOfAddress: { address in
            var name = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            let result = try? SocketAddress(ipAddress: address, port: 0).withSockAddr {
                getnameinfo($0, socklen_t($1), &name, socklen_t(NI_MAXHOST), nil, 0, NI_NAMEREQD)
            }
            return result == 0 ? [String(terminated: name)] : []
        },
        addressesOfName: { name in
            var hints = addrinfo()
            hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
            var list: UnsafeMutablePointer<addrinfo>?
            guard getaddrinfo(name, nil, &hints, &list) == 0, let list else { return [] }
            defer { freeaddrinfo(list) }
            return sequence(first: list) { $0.pointee.ai_next }.compactMap { entry in
                var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
                let result = getnameinfo(
                    entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(NI_MAXHOST), nil, 0,
                    NI_NUMERICHOST)
                return result == 0 ? String(terminated: text) : nil
            }
        })
}
