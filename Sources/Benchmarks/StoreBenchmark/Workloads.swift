import ByteCoding

/// The keys of a data set: `bench/` and eight digits, each with a value that follows from it.
struct BenchKeys {
    static let prefix = Array("bench/".utf8)
    static let keyBytes = prefix.count + 8
    var count: Int
    var valueBytes: Int

    func key(_ number: Int) -> [UInt8] {
        var key: [UInt8] = []
        appendKey(number, to: &key)
        return key
    }

    func appendKey(_ number: Int, to bytes: inout [UInt8]) {
        bytes.append(contentsOf: Self.prefix)
        bytes.appendBigEndian(Self.digits(number))
    }

    /// Whether these are the key of this number and its value.
    func matches(_ number: Int, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) -> Bool {
        let digits = Self.digits(number).bigEndian
        return key.count == Self.keyBytes && key.starts(with: Self.prefix)
            && key.loadUnaligned(fromByteOffset: Self.prefix.count, as: UInt64.self) == digits
            && value.count == valueBytes && (valueBytes < 8 || value.loadUnaligned(as: UInt64.self) == digits)
    }

    /// Eight digits of the key, then letters.
    func appendValue(_ number: Int, to bytes: inout [UInt8]) {
        guard valueBytes >= 8 else {
            bytes.append(contentsOf: repeatElement(UInt8(ascii: "v"), count: valueBytes))
            return
        }
        bytes.appendBigEndian(Self.digits(number))
        bytes.append(contentsOf: repeatElement(UInt8(ascii: "v"), count: valueBytes - 8))
    }

    /// Eight decimal digits in ASCII, the first in the highest byte.
    private static func digits(_ number: Int) -> UInt64 {
        var (digits, rest): (UInt64, UInt64) = (0x3030_3030_3030_3030, UInt64(number))
        for place in 0..<8 {
            digits |= (rest % 10) << (8 * place)
            rest /= 10
        }
        return digits
    }
}

/// Small, fast and the same in every run: xorshift64*. (Vigna, 2016.)
struct Randomness {
    private var state: UInt64
    init(seed: UInt64) { state = seed == 0 ? 1 : seed }

    mutating func next(below bound: Int) -> Int {
        state ^= state >> 12
        state ^= state << 25
        state ^= state >> 27
        return Int((state &* 0x2545_f491_4f6c_dd1d) >> 33) % bound
    }
}

/// Puts to random keys, or to each key once, in order.
struct Puts: RequestSource {
    var keys: BenchKeys
    var isSequential = false
    private var random = Randomness(seed: 7)
    private var count = 0

    init(_ keys: BenchKeys, isSequential: Bool = false) {
        self.keys = keys
        self.isSequential = isSequential
    }

    mutating func next(into message: inout [UInt8]) -> (method: Method, tag: Int) {
        let number = isSequential ? count % keys.count : random.next(below: keys.count)
        count += 1
        Puts.write(number, keys, into: &message)
        return (.put, number)
    }

    /// `etcdserverpb.PutRequest`: key 1, value 2.
    static func write(_ number: Int, _ keys: BenchKeys, into message: inout [UInt8]) {
        message.append(0x0a)
        message.append(UInt8(BenchKeys.keyBytes))
        keys.appendKey(number, to: &message)
        message.append(0x12)
        message.appendVarint(UInt64(keys.valueBytes))
        keys.appendValue(number, to: &message)
    }

    func check(_ tag: Int, _ answer: UnsafeRawBufferPointer) -> Bool { FieldSequence.part(1, in: answer) != nil }
}

/// Linearizable reads of so many keys from a random one on: one key by its name, more as a range.
struct Reads: RequestSource {
    enum Extent {
        /// A range that holds as many keys as are asked for.
        case exact
        /// A range up to the last key, of which `limit` cuts a page.
        case page
    }

    var keys: BenchKeys
    var count: Int
    var extent: Extent
    private var random = Randomness(seed: 11)

    init(_ keys: BenchKeys, count: Int = 1, _ extent: Extent = .exact) {
        self.keys = keys
        self.count = count
        self.extent = extent
    }

    mutating func next(into message: inout [UInt8]) -> (method: Method, tag: Int) {
        // A page starts in the lower half of the keys, so that its range has many more keys than the limit returns.
        let first = random.next(below: extent == .page ? keys.count / 2 : keys.count - count + 1)
        request(first, into: &message)
        return (.range, first)
    }

    func request(_ first: Int, into message: inout [UInt8]) {
        message.append(0x0a)
        message.append(UInt8(BenchKeys.keyBytes))
        keys.appendKey(first, to: &message)
        guard count > 1 || extent == .page else { return }
        var request = ProtoMessage()
        request.field(2, extent == .page ? BenchKeys.prefix.dropLast() + [UInt8(ascii: "0")] : keys.key(first + count))
        if extent == .page { request.field(3, UInt64(count)) }
        message += request.bytes
    }

    /// Each record has to be there; the first and the last are looked at.
    func check(_ tag: Int, _ answer: UnsafeRawBufferPointer) -> Bool {
        var found = 0
        var total = 0
        var isRight = true
        for (field, value) in FieldSequence(answer) {
            switch (field, value) {
            case (2, .bytes(let record)):
                if found == 0 || found == count - 1 { isRight = isRight && isRecord(record, of: tag + found) }
                found += 1
            case (4, .number(let number)): total = Int(number)
            default: break
            }
        }
        return isRight && found == count && total == (extent == .page ? keys.count - tag : count)
    }

    private func isRecord(_ record: UnsafeRawBufferPointer, of number: Int) -> Bool {
        guard let key = FieldSequence.part(1, in: record), let value = FieldSequence.part(5, in: record) else {
            return false
        }
        return keys.matches(number, key: key, value: value)
    }
}

/// Reads, and puts among them.
struct Mixed: RequestSource {
    var reads: Reads
    var puts: Puts
    /// The reads among a hundred requests.
    var readShare = 90
    private var random = Randomness(seed: 13)

    init(_ keys: BenchKeys) {
        reads = Reads(keys)
        puts = Puts(keys)
    }

    mutating func next(into message: inout [UInt8]) -> (method: Method, tag: Int) {
        if random.next(below: 100) < readShare { return reads.next(into: &message) }
        return (puts.next(into: &message).method, -1)
    }

    func check(_ tag: Int, _ answer: UnsafeRawBufferPointer) -> Bool {
        tag < 0 ? puts.check(tag, answer) : reads.check(tag, answer)
    }
}

/// Transactions: if a key is there, put it and its neighbour.
struct Transactions: RequestSource {
    var keys: BenchKeys
    private var random = Randomness(seed: 17)
    /// The request for each key that has been drawn. Nested messages take long to build.
    private var requests: [[UInt8]]

    init(_ keys: BenchKeys) {
        self.keys = keys
        requests = Array(repeating: [], count: keys.count)
    }

    mutating func next(into message: inout [UInt8]) -> (method: Method, tag: Int) {
        let number = random.next(below: keys.count)
        if requests[number].isEmpty { requests[number] = request(number) }
        message += requests[number]
        return (.txn, number)
    }

    private func request(_ number: Int) -> [UInt8] {
        // Compare: result GREATER, target VERSION, key, version 0 (left out).
        var compare = ProtoMessage()
        compare.field(1, 1 as UInt64)
        compare.field(3, keys.key(number))
        var transaction = ProtoMessage()
        transaction.field(1, compare)
        for number in [number, (number + 1) % keys.count] {
            var put = ProtoMessage()
            Puts.write(number, keys, into: &put.bytes)
            var operation = ProtoMessage()
            operation.field(2, put)
            transaction.field(2, operation)
        }
        return transaction.bytes
    }

    func check(_ tag: Int, _ answer: UnsafeRawBufferPointer) -> Bool {
        var responses = 0
        for case (3, .bytes) in FieldSequence(answer) { responses += 1 }
        return FieldSequence.number(2, in: answer) == 1 && responses == 2
    }
}
