import Dispatch
import NIOConcurrencyHelpers
import NIOCore
import Testing

@testable import TLS

/// The check of a peer's address, with a DNS of the test's own.
@Suite struct SourceCheckTests {
    private static let resolver = SourceCheck.Resolver(
        namesOfAddress: { $0 == "10.0.0.1" ? ["M1.etcd.example."] : [] },
        addressesOfName: { $0 == "alias.example" ? ["10.0.0.9", "10.0.0.2"] : [] })

    private func identity(_ hosts: [String]) throws -> TLSIdentity {
        let certificates = try #require(
            Certificates(pem: SelfSignedCertificate.generate(hosts: hosts, years: 1).certificate))
        return withExtendedLifetime(certificates) { TLSIdentity(of: certificates.all[0]) }
    }

    private func verdict(_ check: SourceCheck, _ identity: TLSIdentity, from address: String) async throws -> TLSError
        .Reason?
    {
        let source = try SocketAddress(ipAddress: address, port: 1)
        return await withCheckedContinuation { done in
            check.check(identity, from: source) { done.resume(returning: $0?.reason) }
        }
    }

    @Test(
        arguments: [
            ([], "10.0.0.1", true), (["10.0.0.1"], "10.0.0.1", true), (["10.0.0.1"], "::ffff:10.0.0.1", true),
            (["fd00:0:0::1"], "fd00::1", true), (["10.0.0.11"], "10.0.0.1", false),
            (["m1.etcd.example"], "10.0.0.1", true),
            (["*.etcd.example"], "10.0.0.1", true), (["*.tcd.example"], "10.0.0.1", false),
            (["10.0.0.3", "alias.example"], "10.0.0.2", true), (["alias.example"], "10.0.0.1", false),
            (["*.example"], "10.0.0.2", false),
        ] as [([String], String, Bool)])
    func aCertificateMustNameItsSource(hosts: [String], source: String, fits: Bool) async throws {
        let reason = try await verdict(SourceCheck(resolver: Self.resolver), identity(hosts), from: source)
        #expect(reason == (fits ? nil : .wrongAddress))
    }

    @Test func aStuckDNSHoldsALimitedNumberOfConnectionsAndNoOthers() async throws {
        let gate = DispatchGroup()
        gate.enter()
        defer { gate.leave() }
        let stuck = SourceCheck.Resolver(
            namesOfAddress: { _ in
                gate.wait()
                return []
            }, addressesOfName: { _ in [] })
        let check = SourceCheck(resolver: stuck)
        let named = try identity(["a.example"])
        let refused = NIOLockedValueBox(0)
        for _ in 0..<SourceCheck.maxWaitingLookups + 14 {
            check.check(named, from: try SocketAddress(ipAddress: "10.0.0.1", port: 1)) { error in
                if error?.reason == .overloaded { refused.withLockedValue { $0 += 1 } }
            }
        }
        // Up to four lookups are under way, and do not count as waiting.
        #expect((10...14).contains(refused.withLockedValue { $0 }))
        #expect(try await verdict(check, identity(["10.0.0.1"]), from: "10.0.0.1") == nil)
    }

    @Test func aConfirmedNameIsNotLookedUpAgainAtOnce() async throws {
        let lookups = NIOLockedValueBox(0)
        var counting = Self.resolver
        counting.namesOfAddress = { _ in
            lookups.withLockedValue { $0 += 1 }
            return []
        }
        let time = NIOLockedValueBox(NIODeadline.uptimeNanoseconds(1))
        let check = SourceCheck(resolver: counting) { time.withLockedValue { $0 } }
        let named = try identity(["alias.example"])
        for _ in 0..<3 { #expect(try await verdict(check, named, from: "10.0.0.2") == nil) }
        #expect(try await verdict(check, named, from: "10.0.0.3") == .wrongAddress)
        #expect(lookups.withLockedValue { $0 } == 2)
        time.withLockedValue { $0 = $0 + .minutes(2) }
        #expect(try await verdict(check, named, from: "10.0.0.2") == nil)
        #expect(lookups.withLockedValue { $0 } == 3)
    }
}
