import NIOCore

/// Work that goes on after its event loop has looked at the sockets. Belongs to that loop.
///
/// A loop looks only when no task is due. So all work shares one timer: with a timer each, one would fall due while the
/// other's work runs, and the loop would hear nobody until both are done.
final class LaterTurn {
    private let pause: TimeAmount
    private var waiting: [() -> Void] = []

    init(pause: TimeAmount = .microseconds(10)) { self.pause = pause }

    func add(on eventLoop: any EventLoop, _ work: @escaping () -> Void) {
        waiting.append(work)
        guard waiting.count == 1 else { return }
        let loop = eventLoop.assumeIsolated()
        // The pause must not begin before the caller's task has ended.
        loop.execute {
            loop.scheduleTask(in: self.pause) {
                for work in exchange(&self.waiting, with: []) { work() }
            }
        }
    }
}
