import Synchronization

/// Reads of the store that all see one revision. The first read chooses it.
package final class StoreRead: Sendable {
    private let client: EtcdClient
    private let pageSize: Int
    private let position = Mutex<(revision: Int64, clusterID: UInt64)>((0, 0))

    init(_ client: EtcdClient, pageSize: Int) {
        self.client = client
        self.pageSize = pageSize
    }

    /// 0 before the first read.
    package var revision: Int64 { position.withLock { $0.revision } }
    /// The store that has answered; 0 before the first read.
    package var clusterID: UInt64 { position.withLock { $0.clusterID } }

    /// Takes the place of a read, for a caller that knows the keys up to this revision.
    package func resume(after revision: Int64) { position.withLock { $0.revision = revision } }

    /// Passes on the keys of a range, a page at a time, so that nobody has to hold all of them.
    package func eachPage(
        of range: KeyRange, isolation: isolated (any Actor)? = #isolation, _ receive: ([KeyValue]) throws -> Void
    ) async throws {
        for try await page in client.pages(of: range, size: pageSize, revision: revision) {
            note(page.header.revision, of: page.header.clusterID)
            try receive(page.kvs)
        }
    }

    /// Returns the keys of each range. Ranges that fit a page cost one call together.
    package func keys(in ranges: [KeyRange], timeout: Duration? = nil) async throws -> [[KeyValue]] {
        var options = GetOptions()
        options.limit = Int64(pageSize)
        options.revision = revision
        let answer = try await client.commit(
            Transaction().then(ranges.map { .get($0, options: options) }), timeout: timeout)
        note(answer.header.revision, of: answer.header.clusterID)
        var all: [[KeyValue]] = []
        for (index, range) in ranges.enumerated() {
            var keys = answer.get(index)?.kvs ?? []
            if answer.get(index)?.hasMore == true, let last = keys.last {
                try await eachPage(of: KeyRange(key: last.key + [0], end: range.end)) { keys += $0 }
            }
            all.append(keys)
        }
        return all
    }

    /// Returns the keys of one range.
    package func keys(in range: KeyRange, timeout: Duration? = nil) async throws -> [KeyValue] {
        try await keys(in: [range], timeout: timeout).first ?? []
    }

    private func note(_ revision: Int64, of clusterID: UInt64) {
        position.withLock { $0 = ($0.revision == 0 ? revision : $0.revision, clusterID) }
    }
}
