import Synchronization

/// Gives the files of contexts their times, which bundles do not have: a file is as old as the first build that saw it so.
///
/// Web servers make an ETag of a file's time, and `make` compares it. Both need a changed file to be newer, and neither is
/// misled by an unchanged one that seems new. So this may forget everything, as it does when gulpd restarts.
///
/// While gulpd runs, a path never has the same time for two contents. BuildKit relies on that in ``KeptFolders``.
final class FileTimes: Sendable {
    private struct State {
        /// By the hash of the owner and the path.
        var files: [Int: (digest: Int, time: Int)] = [:]
        /// Later than the times of all forgotten files.
        var earliest = 0
    }

    private let mostFiles: Int
    private let state = Mutex(State())

    init(mostFiles: Int = 200_000) { self.mostFiles = mostFiles }

    /// Returns seconds since 1970.
    func time(of path: [UInt8], in owner: String, digest: [UInt8], now: Int) -> Int {
        var place = Hasher()
        place.combine(owner)
        place.combine(path)
        let (key, digest) = (place.finalize(), digest.hashValue)
        return state.withLock { state in
            if let file = state.files[key], file.digest == digest { return file.time }
            if state.files.count >= mostFiles {
                state = State(earliest: 1 + state.files.values.reduce(0) { max($0, $1.time) })
            }
            let time = max(now, state.files[key].map { $0.time + 1 } ?? state.earliest)
            state.files[key] = (digest, time)
            return time
        }
    }
}
