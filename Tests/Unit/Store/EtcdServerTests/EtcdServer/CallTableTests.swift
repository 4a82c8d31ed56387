import SeededRandom
import Testing

@testable import EtcdServer

@Suite struct CallTableTests {
    /// Calls outlast several rounds of the slots, and answers also come for calls that have ended.
    @Test func itBehavesAsADictionary() {
        var random = SplitMix64(seed: 1)
        var table = CallTable<UInt64>()
        var model: [CallID: UInt64] = [:]
        for count in 1...UInt64(8 * CallTable<UInt64>.slotCount) {
            let id = CallID(loop: 1, count: count)
            table.insert(count, for: id)
            model[id] = count
            let answered = CallID(loop: 1, count: .random(in: 1...count, using: &random))
            #expect(table.remove(answered) == model.removeValue(forKey: answered))
            #expect(table.isEmpty == model.isEmpty)
        }
        #expect(model.count > CallTable<UInt64>.slotCount)
        let even = table.entries { $0.isMultiple(of: 2) }.map(\.value)
        #expect(even.sorted() == model.values.filter { $0.isMultiple(of: 2) }.sorted())
        for (id, value) in model { #expect(table.remove(id) == value) }
        #expect(table.isEmpty)
    }
}
