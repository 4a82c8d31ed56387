import Guard
import SeededRandom
import Testing

@Suite struct CommandFrameTests {
    @Test func framesSurviveAnyCutAndUnknownKindsAreSkipped() {
        var random = SplitMix64(seed: 1)
        var (sent, wire) = ([CommandFrame](), [UInt8]())
        for _ in 0..<200 {
            let content = (0..<Int.random(in: 0...300, using: &random)).map { UInt8(truncatingIfNeeded: $0) }
            let number = UInt8.random(in: 0...12, using: &random)
            wire += [number] + CommandFrame(.input, content).bytes.dropFirst()
            if let kind = CommandFrame.Kind(rawValue: number) { sent.append(CommandFrame(kind, content)) }
        }
        var (received, waiting, rest) = ([CommandFrame](), [UInt8](), wire[...])
        while !rest.isEmpty {
            let count = Int.random(in: 1...400, using: &random)
            waiting += rest.prefix(count)
            rest = rest.dropFirst(count)
            while let frame = CommandFrame.pop(from: &waiting) { received.append(frame) }
        }
        #expect(received == sent && waiting.isEmpty)
    }
}
