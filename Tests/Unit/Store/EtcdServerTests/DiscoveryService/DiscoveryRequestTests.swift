import MemberIdentity
import SeededRandom
import Testing

@testable import DiscoveryService

struct DiscoveryRequestTests {
    @Test func aDamagedRegistrationIsRefusedOrCanBeReadBack() {
        let target = Array("/0123456789abcdef0123456789abcdef/1f?prevExist=false".utf8)
        let sound = target + "value=a%3Dhttp%3A%2F%2F%5B%3A%3A1%5D%3A2380%2Ca%3Dhttp%3A%2F%2Fhost%3A1".utf8
        var random = SplitMix64(seed: 1)
        var accepted = 0
        for _ in 0..<5000 {
            var bytes = sound
            for _ in 0..<2 {
                bytes[Int.random(in: bytes.indices, using: &random)] = UInt8.random(in: 0...255, using: &random)
            }
            let request = try? DiscoveryRequest(
                method: "PUT", target: String(decoding: bytes.prefix(target.count), as: UTF8.self),
                body: bytes.dropFirst(target.count))
            guard case .token(let token, .register(let registration)) = request else { continue }
            accepted += 1
            #expect(DiscoveryProtocol.isToken(token[...]))
            #expect(Registration(id: registration.id, value: registration.value) == registration)
        }
        #expect((1..<2500).contains(accepted))
    }
}
