import Synchronization

/// Gives the files of contexts their times, which bundles do not have: a file is as old as the first build that saw it so.
///
/// Web servers make an ETag of a file's time, and `make` compares it. Both need a changed file to be newer, and neither is
/// misled by an unchanged one that seems new. So this may forget everything, as it does when gulpd restarts.
final class FileTimes: Sendable {
    private static let mostFiles = 200_000

    /// By the hash of the owner and the path.
    private let known = Mutex<[Int: (digest: Int, time: Int)]>([:])

    /// Returns seconds since 1970.
    func time(of path: [UInt8], in owner: String, digest: [UInt8], now: Int) -> Int {
        var place = Hasher()
        place.combine(owner)
        place.combine(path)
        let (key, digest) = (place.finalize(), digest.hashValue)
        return known.withLock { known in
            if let file = known[key], file.digest == digest { return file.time }
            let time = max(now, known[key].map { $0.time + 1 } ?? now)
            if known.count >= Self.mostFiles { known = [:] }
            known[key] = (digest, time)
            return time
        }
    }
}
