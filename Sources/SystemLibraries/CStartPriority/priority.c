// Each worker thread of Dispatch sets its niceness to a fixed number, and the threads that it makes inherit that. So `Nice=` in a unit
// would only reach the idle main thread. The linker sends all calls of `setpriority` here. To change a thread's niceness, call `nice`.
#include <sys/resource.h>

static int at_start;

__attribute__((constructor)) static void note_niceness(void) { at_start = getpriority(PRIO_PROCESS, 0); }

int __real_setpriority(int which, id_t who, int niceness);

// It sets the value and does not skip the call, because a lowered thread may have made the worker.
int __wrap_setpriority(int which, id_t who, int niceness) {
    (void)niceness;
    return __real_setpriority(which, who, at_start);
}
