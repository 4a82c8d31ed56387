// Replaces the clocks, the randomness and the threads of the program that links it.
//
// The Swift runtime, Dispatch and Foundation call these functions of libc and libdispatch by name, and the dynamic linker prefers a
// program's own definitions. So `Task`, `Task.sleep`, `DispatchQueue.async`, `ContinuousClock`, `Date` and `random` need no change.
#pragma once
#include <stdbool.h>
#include <stdint.h>

/// Gets each piece of work that the program gives to a queue or to Swift's executor.
///
/// `deadline` is in nanoseconds of the monotonic clock, and 0 for work that is due at once. `is_ordered` is false for the work of
/// tasks, which may overtake each other.
typedef void (*virtual_os_scheduler)(int64_t deadline, bool is_ordered, void (*_Nonnull work)(void *_Nullable), void *_Nullable context);

/// From now on the calling thread sees only virtual time, and no thread can connect a socket.
void virtual_os_enter(uint64_t seed, virtual_os_scheduler _Nonnull scheduler);

/// Sets what the clocks and `getpid` return. The clocks are in nanoseconds.
void virtual_os_set(int64_t monotonic, int64_t wall, int32_t pid);
