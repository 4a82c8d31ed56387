import Glibc

/// Reports by inotify that a file has been renamed into a starting run's directory, as `child` and `attended` are.
///
/// The kernel limits inotify for each user. Without it nothing is reported, and the ``WatchLoop`` finds a start by polling.
final class StartNotices {
    /// Watches one directory until it is released.
    final class Watch {
        private let notices: StartNotices
        private let number: CInt

        init(_ run: RunDirectory, by notices: StartNotices) {
            self.notices = notices
            number = inotify_add_watch(notices.descriptor, run.path, UInt32(IN_MOVED_TO))
        }

        deinit { inotify_rm_watch(notices.descriptor, number) }
    }

    /// Readable after a notice; -1, which `poll` ignores, without inotify.
    let descriptor = inotify_init1(O_NONBLOCK | O_CLOEXEC)

    deinit { close(descriptor) }

    /// Discards the notices so far.
    func drain() {
        var notices = [UInt8](repeating: 0, count: 4096)
        while read(descriptor, &notices, 4096) > 0 {}
    }
}
