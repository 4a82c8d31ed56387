#if canImport(Glibc)
    import Glibc
#endif

/// A named thread that can be joined once. Then nothing that its body held is held by it any more.
package final class WorkerThread: Sendable {
    private let handle: pthread_t

    private final class Body {
        let name: String
        let run: () -> Void
        init(name: String, run: @escaping () -> Void) {
            self.name = name
            self.run = run
        }
    }

    /// - Parameter body: runs on the new thread; the thread ends with it. `sending`: the caller keeps nothing of it.
    package init(name: String, _ body: sending @escaping () -> Void) {
        var thread = pthread_t()
        let context = Unmanaged.passRetained(Body(name: name, run: body)).toOpaque()
        let code = pthread_create(
            &thread, nil,
            { context in
                guard let context else { return nil }
                let body = Unmanaged<Body>.fromOpaque(context).takeRetainedValue()
                WorkerThread.nameThisThread(body.name)
                body.run()
                return nil
            }, context)
        precondition(code == 0, "the system refused a thread (error \(code)); raise the limit of processes")
        handle = thread
    }

    /// Sets the name that `top -H` and `perf` show. Without it the thread only has the program's name.
    private static func nameThisThread(_ name: String) {
        guard let file = fopen("/proc/thread-self/comm", "w") else { return }
        fputs(name, file)
        fclose(file)
    }

    /// Lets the calling thread give way to those that serve writes, but not to other programs. On Linux a priority belongs
    /// to one thread.
    ///
    /// The thread gives up the raised priority of gulpd's units. As batch work, it no longer interrupts a thread when it wakes.
    package static func lowerOwnPriority() {
        _ = nice(max(0, -nice(0)))
        let batch: CInt = 3
        var parameters = sched_param()
        sched_setscheduler(0, batch, &parameters)
    }

    package func join() { pthread_join(handle, nil) }

    /// Lets the thread end by itself. Call either this or ``join()``.
    package func detach() { pthread_detach(handle) }

    /// Runs blocking work on a detached thread.
    package static func run(name: String, _ body: sending @escaping () -> Void) {
        WorkerThread(name: name, body).detach()
    }
}
