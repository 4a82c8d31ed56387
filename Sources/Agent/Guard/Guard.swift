/// # Guard: the small process that supervises one run
///
/// A guard is a small process that holds one run of a component: the child and its pipes. It has no connections. gulpd
/// starts, watches and ends it through files in the run's directory. So a run outlives the gulpd that started it, and
/// any later gulpd can adopt it, even another release: each file carries a format version and a checksum.
///
/// ```
///  gulpd ── create, launch, renew, requestStop, killNow, status ──► RunDirectory ◄── gulp-guard ──► child
///    │                                                                  files            │  ▲         │
///    └── GuardWatch: one thread on the pidfds of all guards ◄──────────── its end ───────┘  └─ pipes ─┘
/// ```
///
/// | file | by | holds |
/// | --- | --- | --- |
/// | `specification` | create | what to run; last written, so a directory without it was never finished |
/// | `deadline` | create, renew | the moment on CLOCK_BOOTTIME at which the run is killed, or none; in two slots |
/// | `lock` | launch | locked by the guard for as long as it lives; the kernel unlocks it whatever kills the guard |
/// | `guard` | launch and guard | the guard's pid, start time and boot |
/// | `child` | guard | the child's pid, start time and boot, once its command was executed (`child.room` reserves its space) |
/// | `attended` | an attendant | the same of a container's first process (Attendance.swift) |
/// | `stop` | requestStop | nothing: its being there is the request |
/// | `exit` | guard | the outcome; appears when nothing of the run is alive (`exit.room` reserves its space) |
/// | `log.N` | guard | what the child wrote; N is the number of log bytes written before this file |
/// | `unfinished.STREAM` | guard | the beginning of a line that the child has not ended yet |
/// | `guard-errors` | guard | its standard error, for the rare case |
///
/// The guard promises:
///
/// - The child dies with the guard (PR_SET_PDEATHSIG). The kernel forgets that when a program is set-user-ID, has file
///   capabilities or changes its user (`su`, `gosu`): such a child is killed by the `GuardWatch` that sees the guard die,
///   and without one only when the next gulpd adopts the run.
/// - Nothing that the child started outlives the run: the guard is the subreaper of its descendants and ends them all
///   before it writes `exit`.
/// - A stop signals only the child. Processes that the child leaves behind get SIGTERM and two seconds, within the
///   stop's grace. A run that is killed gets no time.
/// - A run is killed at its deadline, without grace, unless the deadline was extended. A guard that was suspended
///   (SIGSTOP, a frozen machine) reads the file again before it decides. `GuardWatch` kills a guard that stays
///   suspended.
/// - When the guard itself is killed, its run is `lost`: the processes that escaped are found by the variable GULP_RUN
///   in their environment or as members of the child's session, and killed (`RunDirectory.sweep`). A gulpd that does not
///   run as root cannot kill what has become another user's process (`sudo`): the run then counts as alive until that ends.
/// - A run that is ended by force (`killNow`, or `GuardWatch` at its deadline) ends even if its guard hangs in a system
///   call: while the guard is there, all that descends from it is found.
///
/// A process is never judged by its pid alone, but by pid, start time and boot (`ProcessIdentity`), and signals go
/// through pidfds. The library avoids Foundation, because hundreds of guards share a machine.
///
/// There is one limit. If somebody else kills the guard by SIGKILL, a process can survive that has both left the
/// child's session and overwritten its environment (some servers do, for their title in `ps`).
public enum GuardFormat {
    /// The version of all files of a run's directory. A reader refuses newer ones.
    public static let version = 1
}
