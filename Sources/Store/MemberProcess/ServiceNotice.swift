import CSystemd
import Glibc
import Synchronization

/// The service manager's notices (sd_notify(3)). Without `NOTIFY_SOCKET` each call does nothing.
public enum ServiceNotice {
    private static let isReady = Atomic(false)

    /// Whether a service manager has started this process, and so will start it again.
    static var isManaged: Bool { getenv("NOTIFY_SOCKET") != nil }

    public static func ready() {
        isReady.store(true, ordering: .relaxed)
        sd_notify(0, "READY=1\nSTATUS=ready to serve client requests")
    }

    /// Lets the start count as done although the cluster is unreachable, so that neither `systemctl start` nor the boot
    /// hangs.
    static func startedWithoutCluster() {
        guard !isReady.load(ordering: .relaxed) else { return }
        sd_notify(0, "READY=1\nSTATUS=waiting for the other founders or for a quorum")
    }

    public static func stopping() { sd_notify(0, "STOPPING=1") }
    public static func alive() { sd_notify(0, "WATCHDOG=1") }

    /// Sends ``alive()`` in time, whenever `isAlive` holds, until the task is cancelled.
    static func feedWatchdog(while isAlive: () async -> Bool = { true }) async {
        guard let interval = watchdogMicroseconds else { return }
        while !Task.isCancelled {
            if await isAlive() { alive() }
            try? await Task.sleep(for: .microseconds(interval))
        }
    }

    /// How often the service manager wants to hear ``alive()``: half of its limit; nil when it does not watch.
    public static var watchdogMicroseconds: UInt64? {
        var limit: UInt64 = 0
        guard sd_watchdog_enabled(0, &limit) > 0, limit > 1 else { return nil }
        return limit / 2
    }
}
