/// A range of any size as it was at one revision, a page at a time, so that neither side has to hold all of it.
///
/// ```
/// for try await page in client.pages(of: .prefix("users/")) { page.kvs.forEach(index) }
/// ```
///
/// There is always a first page, though it may be empty. If the revision is compacted between two pages, the next one
/// throws `etcdserver: mvcc: required revision has been compacted`: begin again.
public struct RangePages: AsyncSequence, Sendable {
    public typealias Element = GetResponse

    let client: EtcdClient
    let range: KeyRange
    let options: GetOptions

    public func makeAsyncIterator() -> Iterator { Iterator(client: client, rest: range, options: options) }

    public struct Iterator: AsyncIteratorProtocol {
        let client: EtcdClient
        /// The unread part of the range; nil at the end.
        var rest: KeyRange?
        var options: GetOptions

        public mutating func next() async throws -> GetResponse? {
            guard let range = rest else { return nil }
            let page = try await client.get(range, options: options)
            // The header tells at which revision the newest state was read. A server reads that for any revision below 1.
            if options.revision <= 0 { options.revision = page.header.revision }
            rest = page.hasMore ? page.kvs.last.map { KeyRange(key: $0.key + [0], end: range.end) } : nil
            return page
        }
    }
}

extension EtcdClient {
    /// Reads a range in pages, in the order of its keys.
    ///
    /// - Parameters:
    ///   - size: how many keys a page has at most.
    ///   - revision: as of this revision; 0: the newest when the first page is read, for all pages. The first page's header has it.
    public func pages(
        of range: KeyRange, size: Int = 1000, revision: Int64 = 0, keysOnly: Bool = false
    ) -> RangePages {
        var options = GetOptions()
        options.limit = Int64(max(size, 1))
        options.revision = revision
        options.keysOnly = keysOnly
        return RangePages(client: self, range: range, options: options)
    }
}
