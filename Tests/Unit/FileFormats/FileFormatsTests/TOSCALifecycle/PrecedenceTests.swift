import SeededRandom
import Testing

@testable import TOSCAMapping

@Test(arguments: UInt64(1)...50) func ranksChangeNoAnswerOfAPrecedence(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    let names = (0..<12).map(String.init)
    let pairs = (0..<random.next(below: 30)).map { _ in (names[random.next(below: 12)], names[random.next(below: 12)]) }
    var (plain, ranked) = (Precedence(), Precedence())
    ranked.rank(planned: pairs)
    #expect(pairs.map { plain.tryToPut($0, before: $1) } == pairs.map { ranked.tryToPut($0, before: $1) })
    for name in names { #expect(names.filter { plain.needs(name, $0) } == names.filter { ranked.needs(name, $0) }) }
}
