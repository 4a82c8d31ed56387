import Foundation
import SeededRandom
import Testing

@testable import Containers

private func question(_ name: String, type: UInt8 = 1) -> [UInt8] {
    let labels = name.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
    return [0xAB, 0xCD, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0] + labels + [0, 0, type, 0, 1]
}

private let hosts = Array("::1 api\n# 1.1.1.1 api\n242.1.2.3 api api.shop # web\n".utf8)

@Test func aNameOfTheHostsFileIsAnsweredAndAnyOtherIsNot() throws {
    let answer = try #require(NameQuestion(question("API.shop"))?.answer(fromHosts: hosts))
    #expect(answer.starts(with: [0xAB, 0xCD, 0x81, 0x80, 0, 1, 0, 1]) && answer.suffix(4) == [242, 1, 2, 3])
    #expect(NameQuestion(question("api", type: 28))?.answer(fromHosts: hosts)?[7] == 0)
    #expect(NameQuestion(question("web"))?.answer(fromHosts: hosts) == nil)
}

@Test func damagedQuestionsAreAnsweredOrDropped() {
    var random = SplitMix64(seed: 1)
    var answered = 0
    for _ in 0..<20_000 {
        var message = question("api.shop")
        for _ in 0..<random.next(below: 3) {
            message[random.next(below: message.count)] = UInt8(random.next(below: 256))
        }
        message.removeLast(random.next(below: 2) * random.next(below: message.count))
        guard let asked = NameQuestion(message) else { continue }
        let answer = asked.answer(fromHosts: hosts) ?? asked.failure
        #expect(answer.prefix(2) == message.prefix(2) && answer.count <= message.count + 16)
        answered += 1
    }
    #expect(answered > 1_000)
}

@Test func onlyServersThatABridgeReachesAreTakenFromTheNode() {
    let file = ResolverFile(
        Array("nameserver 127.0.0.53\r\nnameserver fe80::1\nnameserver 10.0.0.2 # own\nsearch a.test .\n".utf8))
    #expect(file.servers == ["10.0.0.2"] && file.domains == ["a.test"])
}

@Test func onlyWholeCertificatesAreTakenFromAnImage() {
    let whole = "-----BEGIN CERTIFICATE-----\nTUlJQg==\n-----END CERTIFICATE-----\n"
    let archive = "name\0\0" + whole + whole.replacing("TUlJQg==", with: "not base64") + whole.prefix(32)
    #expect(ImageRoots.certificates(in: Data(archive.utf8)) == Array(whole.utf8))
}
