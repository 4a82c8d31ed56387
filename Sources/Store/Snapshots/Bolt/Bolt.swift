/// Reads and writes bbolt files, the format of etcd's snapshots. It does no I/O and knows nothing of etcd's content.
///
/// A file is a row of pages. Pages 0 and 1 name the root of a B+ tree, whose values are buckets; each bucket is a B+
/// tree of keys and values. A node takes one page, or several in a row. All integers are little-endian.
///
///     node      page number 8, kind 2, elements 2, further pages 4; the elements; their keys and values
///     branch    an element is: distance to its key 4, key length 4, child's page 8
///     leaf      an element is: 1 for a bucket 4, distance to its key 4, key length 4, value length 4
///     bucket    a value of: root's page 8, sequence 8; if that page is 0, the bucket's only leaf follows
///
/// ``BoltReader`` walks a whole file and trusts none of it. ``BoltBuilder`` writes one from front to back. Both hold
/// only one path of the tree in memory. Neither changes a file or handles buckets inside buckets.

/// The reason why bytes are no bbolt file.
package enum BoltError: Error, Equatable {
    /// The file is of another format.
    case foreign(String)
    /// The file is shorter than its first pages say.
    case cut(expectedBytes: Int)
    case damaged(String)
}

/// The kinds of pages, and the sizes of their fixed parts.
enum Page: UInt16 {
    case branch = 1
    case leaf = 2
    case meta = 4
    case freeList = 16

    static let headerBytes = 16
    static let elementBytes = 16
}
