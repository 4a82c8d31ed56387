import Feedback
import LaunchModel
import SeededRandom
import Testing

@testable import Agent

@Suite struct GaugesTests {
    @Test func reportedNumbersAreReadExactly() {
        var random = SplitMix64(seed: 2)
        let letters = Array("0000123456789123456789..-e")
        for _ in 0..<5_000 {
            let word = String((0...random.next(below: 20)).map { _ in letters[random.next(below: letters.count)] })
            var gauges = Gauges()
            _ = gauges.read(ArraySlice("x \(word)".utf8), at: 0)
            #expect(gauges.entries.first?.value == Double(word).flatMap { Sample.soundValues ~= $0 ? $0 : nil })
        }
    }

    @Test func reportedLinesAreCheckedLimitedAndForgotten() {
        var gauges = Gauges()
        let text = Array("jobs 1\r\n\ncpu 9\nx nan\nx 1e19\n9x 1\nx 1 2\n jobs\t-2.5\nlast 3".utf8)
        _ = gauges.read(text[...], at: 0)
        #expect(gauges.entries.map { "\($0.name) \($0.value)" } == ["jobs -2.5", "last 3.0"])
        var random = SplitMix64(seed: 1)
        for _ in 0..<2_000 {
            var altered = text
            altered[random.next(below: text.count)] = UInt8(random.next(below: 256))
            _ = gauges.read(altered[...], at: 0)
        }
        #expect(gauges.entries.count { Metric.isName($0.name.utf8) && $0.value.isFinite } == Gauges.mostNames)
        _ = gauges.read(text[...], at: 1)
        gauges.expire(at: Gauges.lifeMilliseconds + 1)
        #expect(gauges.entries.count == 2)
    }
}
