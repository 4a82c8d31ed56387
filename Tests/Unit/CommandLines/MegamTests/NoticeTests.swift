import IngressModel
import LaunchModel
import Testing

@testable import MegamCommands

extension WithStore {
    /// The command only stores the login, and calls no registry.
    @Test func onlyALoginForAmazonECRWarnsThatItsPasswordEnds() async throws {
        try await withStore { store in
            let file = try store.file("sesame")
            for (registry, warns) in [("1234.dkr.ecr.eu-west-1.example.test", true), ("ecr.example.test", false)] {
                let outcome = await store.megam("registries", "add", registry, "--username", "AWS", "--file", file)
                #expect(outcome.status == .done, "\(outcome.errors)")
                #expect(outcome.errors.contains("ends after 12 hours") == warns)
            }
        }
    }

    @Test func theStatusSaysThatNoProbeSeesAProvidersFirewall() async throws {
        try await withStore { store in
            for (address, says) in [("127.0.0.1", false), ("203.0.113.1", true)] {
                try await store.put(HostKeys.entrance, PublicAddress(addresses: [address], isLasting: false))
                let outcome = await store.megam("status")
                #expect(outcome.output.contains(address), "\(outcome.errors)")
                #expect(outcome.output.contains("a provider's firewall opens no incident") == says)
            }
        }
    }
}
