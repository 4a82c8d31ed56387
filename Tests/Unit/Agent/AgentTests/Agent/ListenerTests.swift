import LocalNode
import SeededRandom
import Testing

@Suite struct ListenerTests {
    private static let anySix = String(repeating: "0", count: 32)

    private func line(_ address: String, inode: Int, state: String = "0A") -> String {
        "   0: \(address):1F90 00000000:0000 \(state) 00000000:00000000 00:00000000 00000000  1000  0 \(inode) 1 0\n"
    }

    @Test func behindNATEveryListenerBesideLoopbackMayGetTheCall() {
        let all = ["0100007F", "0100000A", Self.anySix].enumerated().compactMap { Listener(line: line($1, inode: $0)) }
        #expect(Listener.reached(at: nil, among: all).map(\.inode) == [1, 2])
        #expect(Listener.reached(at: [10, 0, 0, 1], among: all).map(\.user) == [1000])
    }

    @Test func anExactAddressWinsOverAWildcardAndIPv4OverIPv6() {
        let addresses = ["0100007F", "00000000", Self.anySix, "0000000000000000FFFF00000200007F"]
        let all = addresses.enumerated().compactMap { Listener(line: line($1, inode: $0)) }
        func accepting(_ address: [UInt8], _ among: [Listener]) -> [UInt64] {
            Listener.accepting(address, among: among).map(\.inode)
        }
        let loopbackSix = [UInt8](repeating: 0, count: 15) + [1]
        #expect(all.map(\.port) == [8080, 8080, 8080, 8080])
        #expect([1, 2, 3].map { accepting([127, 0, 0, $0], all) } == [[0], [3], [1]])
        #expect(accepting([127, 0, 0, 3], Array(all.suffix(2))) == [2])
        #expect(accepting(loopbackSix, all) == [2] && accepting(loopbackSix, Array(all.prefix(2))).isEmpty)
        #expect(Listener(line: line("0100007F", inode: 1, state: "01")) == nil)
    }

    @Test func aDamagedLineIsRefusedOrHasAWholeAddress() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<5_000 {
            var bytes = Array(line(Bool.random(using: &random) ? Self.anySix : "0100007F", inode: 7).utf8)
            for _ in 0..<3 { bytes[.random(in: bytes.indices, using: &random)] = .random(in: 0...255, using: &random) }
            guard let listener = Listener(line: String(decoding: bytes, as: UTF8.self)) else { continue }
            #expect([4, 16].contains(listener.address.count))
        }
    }
}
