import NIOCore

/// Answers to range requests, within a limit of bytes. The cache does not know whether they are still true.
///
/// It has two generations. When the young one fills half of the space, the old one is dropped, except for the entries
/// that were stored again meanwhile.
struct RangeCache {
    struct Entry {
        /// The answer without its header.
        let body: ByteBuffer
        /// The store's revision at which the answer was last known to be true.
        var revision: Int64
    }

    private let maxBytes: Int
    private var young: [[UInt8]: Entry] = [:]
    private var old: [[UInt8]: Entry] = [:]
    private var youngBytes = 0
    private var oldBytes = 0

    init(maxBytes: Int = 32 << 20) { self.maxBytes = maxBytes }

    var count: Int { young.count + old.count }
    var bytes: Int { youngBytes + oldBytes }
    var largestEntryBytes: Int { maxBytes / 8 }

    subscript(request: [UInt8]) -> Entry? {
        get { young[request] ?? old[request] }
        set {
            func size(_ entry: Entry?) -> Int { entry.map { request.count + $0.body.storageCapacity + 256 } ?? 0 }
            youngBytes -= size(young.removeValue(forKey: request))
            oldBytes -= size(old.removeValue(forKey: request))
            guard let newValue, request.count + newValue.body.readableBytes <= largestEntryBytes else { return }
            if youngBytes + size(newValue) > maxBytes / 2 {
                (old, oldBytes) = (young, youngBytes)
                (young, youngBytes) = ([:], 0)
            }
            young[request] = newValue
            youngBytes += size(newValue)
        }
    }
}
