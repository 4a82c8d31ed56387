import CJemalloc
import StateMachine

// index-memory : what the store keeps in memory of each key and of each of its older revisions, as JSON, in bytes. Values are cached
// apart from that, up to a limit, which is next to nothing here.

/// A history that forgets everything.
struct Forgetful: HistoryLog, HistoryReader {
    func reader() -> Forgetful { self }
    func append(_ revision: Revision, tombstone: Bool, record: [UInt8]) {}
    func record(at revision: Revision, tombstone: Bool) -> [UInt8]? { nil }
    func records(at revisions: [Revision]) -> [[UInt8]?] { revisions.map { _ in nil } }
    func scan(
        from first: Revision, through last: Revision, _ body: (Revision, Bool, UnsafeRawBufferPointer) throws -> Bool
    ) {}
    func remove(_ revision: Revision, tombstone: Bool) {}
    func setNote(_ key: [UInt8], _ value: [UInt8]?) {}
    func readNote(_ key: [UInt8]) -> [UInt8]? { nil }
    func scanNotes(prefix: [UInt8], _ body: ([UInt8], [UInt8]) throws -> Bool) {}
}

let keyCount = 100_000

/// Writes every key once, in an order of no meaning, and answers by how much that raised the memory, for each.
func writeAll(in store: inout Store<Forgetful>) throws -> Double {
    let before = allocated_bytes()
    for index in 0..<keyCount {
        // 7,919 is prime, so this comes past every number once.
        let number = String(index * 7_919 % keyCount)
        let key = "key/" + String(repeating: "0", count: 12 - number.count) + number
        _ = try store.apply(.put(PutCommand(key: Array(key.utf8), value: [1])))
        if index % 64 == 63 { _ = store.takeEvents() }
    }
    _ = store.takeEvents()
    return Double(allocated_bytes() - before) / Double(keyCount)
}

var store = try Store(history: Forgetful(), cacheBytes: 100_000)
let key = try writeAll(in: &store) - 16
let second = try writeAll(in: &store)
let more = try (0..<10).map { _ in try writeAll(in: &store) }.reduce(0, +) / 10
print("{\"a key\": \(key), \"its 2nd revision\": \(second), \"a further one\": \(more)}")
