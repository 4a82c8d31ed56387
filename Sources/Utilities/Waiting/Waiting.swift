// # Waiting: loops, locks, timeouts and retries
//
// `ControlLoop` runs a controller's rounds, and a `Wakeup` tells it of changes. `KeyedLock` lets tasks take turns. `poll` waits
// for a condition that sends no signal, and `Ticks` paces work that cannot fail.
//
// `within` gives work a time limit. `BackOff.retry` repeats a call that has failed, and `BackOff.sleep` makes a loop's pause.
// `Retry` computes those pauses without a clock, for pure state machines.
//
// On Linux, the timed waits of `DispatchSemaphore`, `DispatchGroup` and `NSCondition` end at a time of the wall clock. If that
// clock is set back by a year during the wait, the wait lasts a year. Threads therefore wait with `MonotonicSemaphore`.
// `Task.sleep` and NIO's timers use monotonic clocks.
//
// `Tests/Layout` keeps other timeouts, retries and waits out of the sources.
