import Glibc
import Synchronization

/// Counts the calls of one event loop, for a page of metrics.
///
/// Only the loop counts, so a count is a load and a store; any thread may read, and sees each number at some recent moment.
///
/// `@unchecked Sendable`: the pointer never changes between `init` and `deinit`, and what it points to are atomics; `versions` is the
/// loop's alone.
public final class CallCounters: @unchecked Sendable {
    /// The totals of one method on one loop.
    public struct Totals: Sendable {
        public var started: UInt64 = 0
        public var received: UInt64 = 0
        public var sent: UInt64 = 0
        /// How many ended with each code.
        public var handled: [GRPCStatus.Code: UInt64] = [:]
    }

    private enum Slot {
        static let received = 0
        static let sent = 1
        static let handled = 2
        static let count = handled + GRPCStatus.Code.allCases.count
    }

    private let values: UnsafeMutablePointer<Atomic<UInt64>>
    private let count: Int
    private let methodCount: Int

    /// The API versions that clients have reported. The first is for those that said nothing.
    private var versions: [[UInt8]] = [[]]
    private let versionTexts = Mutex([""])
    let versionField: StaticString
    /// A client can report any text as its version, so the number and the length of the stored versions are limited.
    private static let maxVersions = 16
    private static let maxVersionBytes = 32

    /// - Parameter versionField: see `RPCServerOptions.clientVersionField`.
    init(methodCount: Int, versionField: StaticString = "") {
        self.methodCount = methodCount
        self.versionField = versionField
        count = methodCount * (Slot.count + CallCounters.maxVersions) + 2
        values = .allocate(capacity: count)
        for index in 0..<count { (values + index).initialize(to: Atomic(0)) }
    }

    deinit {
        values.deinitialize(count: count)
        values.deallocate()
    }

    @inline(__always)
    private func add(_ amount: Int, at index: Int) {
        let value = values[index].load(ordering: .relaxed)
        values[index].store(value &+ UInt64(truncatingIfNeeded: amount), ordering: .relaxed)
    }

    private func startedIndex(_ method: Int, _ version: Int) -> Int {
        methodCount * (Slot.count + version) + 2 + method
    }

    /// - Parameter version: the client's, as ``number(ofVersion:)`` has it.
    func noteStart(_ method: Int, version: Int) { add(1, at: startedIndex(method, version)) }

    /// Returns the index under which a client version is counted. Index 0 is for clients that report none. It also takes
    /// texts that do not look like a version, and new versions once `maxVersions` are known.
    func number(ofVersion version: UnsafeRawBufferPointer) -> Int {
        guard let bytes = version.baseAddress, version.count <= CallCounters.maxVersionBytes else { return 0 }
        let known = versions.indices.first {
            versions[$0].count == version.count && memcmp(versions[$0], bytes, version.count) == 0
        }
        return known ?? add(version)
    }

    private func add(_ version: UnsafeRawBufferPointer) -> Int {
        let text = String(decoding: version, as: UTF8.self)
        let isPlain = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-+_".contains($0)) }
        guard isPlain, versions.count < CallCounters.maxVersions else { return 0 }
        versions.append([UInt8](version))
        versionTexts.withLock { $0.append(text) }
        return versions.count - 1
    }

    func noteReceived(_ method: Int, bytes: Int) {
        add(1, at: method * Slot.count + Slot.received)
        add(bytes, at: methodCount * Slot.count)
    }

    func noteSent(_ method: Int, bytes: Int) {
        add(1, at: method * Slot.count + Slot.sent)
        add(bytes, at: methodCount * Slot.count + 1)
    }

    func noteEnd(_ method: Int, _ code: GRPCStatus.Code) {
        add(1, at: method * Slot.count + Slot.handled + code.rawValue)
    }

    // MARK: Reading

    public var receivedBytes: UInt64 { values[methodCount * Slot.count].load(ordering: .relaxed) }
    public var sentBytes: UInt64 { values[methodCount * Slot.count + 1].load(ordering: .relaxed) }

    /// - Parameter method: its place in the list that the server was made with.
    public func totals(of method: Int) -> Totals {
        precondition((0..<methodCount).contains(method), "there are \(methodCount) methods, none is \(method)")
        func value(_ slot: Int) -> UInt64 { values[method * Slot.count + slot].load(ordering: .relaxed) }
        let started = started(method).values.reduce(0, +)
        var totals = Totals(started: started, received: value(Slot.received), sent: value(Slot.sent))
        for code in GRPCStatus.Code.allCases {
            let count = value(Slot.handled + code.rawValue)
            if count > 0 { totals.handled[code] = count }
        }
        return totals
    }

    /// The calls of one method by the version of their clients, which is empty for those that told none.
    public func started(_ method: Int) -> [String: UInt64] {
        let texts = versionTexts.withLock { $0 }
        let counts = texts.indices.map { values[startedIndex(method, $0)].load(ordering: .relaxed) }
        return Dictionary(uniqueKeysWithValues: zip(texts, counts)).filter { $0.value > 0 }
    }
}
