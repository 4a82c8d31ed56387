#define _GNU_SOURCE
#include "CVirtualOS.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/// The definition that this file hides.
#define REAL(name) ({ \
    static __typeof__(name) *real; \
    if (!real) real = (__typeof__(name) *)dlsym(RTLD_NEXT, #name); \
    real; \
})

static _Thread_local bool is_virtual;
static virtual_os_scheduler schedule;
static int64_t monotonic_now, wall_now;
static int32_t present_pid;
static uint64_t random_state;

#define SWIFT_CALL __attribute__((swiftcall))
extern SWIFT_CALL void (*swift_task_enqueueGlobal_hook)(void *job, void *original);
/// Two zero words name the generic executor.
SWIFT_CALL void swift_job_run(void *job, uintptr_t identity, uintptr_t implementation);

static void run_job(void *job) { swift_job_run(job, 0, 0); }

static SWIFT_CALL void enqueue_job(void *job, void *original) { schedule(0, false, run_job, job); }

void virtual_os_enter(uint64_t seed, virtual_os_scheduler scheduler) {
    random_state = seed;
    schedule = scheduler;
    is_virtual = true;
    // The runtime looks its way into libdispatch up by `dlsym`, which passes over this program. `Task.sleep` obeys no such hook.
    swift_task_enqueueGlobal_hook = enqueue_job;
}

void virtual_os_set(int64_t monotonic, int64_t wall, int32_t pid) {
    monotonic_now = monotonic;
    wall_now = wall;
    present_pid = pid;
}

// Clocks and randomness

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (!is_virtual) return REAL(clock_gettime)(clock, time);
    int64_t now = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ? wall_now : monotonic_now;
    *time = (struct timespec){now / 1000000000, now % 1000000000};
    return 0;
}

pid_t getpid(void) { return is_virtual ? present_pid : REAL(getpid)(); }

/// `SystemRandomNumberGenerator` makes its system call by this function. It gets a linear congruential generator with Knuth's constants.
long syscall(long number, ...) {
    long arguments[6];
    va_list list;
    va_start(list, number);
    for (int index = 0; index < 6; index++) arguments[index] = va_arg(list, long);
    va_end(list);
    if (!is_virtual || number != SYS_getrandom)
        return REAL(syscall)(number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], arguments[5]);
    uint8_t *buffer = (uint8_t *)arguments[0];
    long count = arguments[1];
    for (long index = 0; index < count; index++) {
        random_state = random_state * 6364136223846793005u + 1442695040888963407u;
        buffer[index] = random_state >> 56;
    }
    return count;
}

// Tasks and queues

typedef void (^block)(void);
void *_Block_copy(const void *);
void _Block_release(const void *);

/// The two highest bits of a `dispatch_time_t` name its clock. No source waits for the wall clock.
static int64_t deadline_of(uint64_t when) { return when & ((1ull << 62) - 1); }

static void run_block(void *copy) {
    ((block)copy)();
    _Block_release(copy);
}

void dispatch_async_f(void *queue, void *context, void (*work)(void *)) {
    if (!is_virtual) return REAL(dispatch_async_f)(queue, context, work);
    schedule(0, false, work, context);
}

void dispatch_after_f(uint64_t when, void *queue, void *context, void (*work)(void *)) {
    if (!is_virtual) return REAL(dispatch_after_f)(when, queue, context, work);
    schedule(deadline_of(when), false, work, context);
}

void dispatch_async(void *queue, block work) {
    if (!is_virtual) return REAL(dispatch_async)(queue, work);
    schedule(0, true, run_block, _Block_copy(work));
}

void dispatch_barrier_async(void *queue, block work) {
    if (!is_virtual) return REAL(dispatch_barrier_async)(queue, work);
    schedule(0, true, run_block, _Block_copy(work));
}

void dispatch_after(uint64_t when, void *queue, block work) {
    if (!is_virtual) return REAL(dispatch_after)(when, queue, work);
    schedule(deadline_of(when), false, run_block, _Block_copy(work));
}

/// The runtime sets the width of the queue for its timers, and libdispatch would start its threads for that.
void dispatch_queue_set_width(void *queue, long width) {
    if (!is_virtual) REAL(dispatch_queue_set_width)(queue, width);
}

// Threads

struct thread_start {
    void *(*body)(void *);
    void *argument;
    sem_t ended;
};

static void *run_thread(void *given) {
    struct thread_start *start = given;
    is_virtual = true;
    void *result = start->body(start->argument);
    is_virtual = false;
    sem_post(&start->ended);
    return result;
}

/// A new thread runs to its end while its creator waits, so that only one runs at a time.
int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*body)(void *), void *argument) {
    if (!is_virtual) return REAL(pthread_create)(thread, attributes, body, argument);
    struct thread_start start = {.body = body, .argument = argument};
    sem_init(&start.ended, 0, 0);
    int error = REAL(pthread_create)(thread, attributes, run_thread, &start);
    while (!error && sem_wait(&start.ended) != 0) {}
    sem_destroy(&start.ended);
    return error;
}

// Sockets and disks

/// An agent binds a port to learn whether it is free. The ports of this computer must not decide that.
int bind(int socket, __CONST_SOCKADDR_ARG address, socklen_t length) { return is_virtual ? 0 : REAL(bind)(socket, address, length); }

int connect(int socket, __CONST_SOCKADDR_ARG address, socklen_t length) {
    if (!schedule) return REAL(connect)(socket, address, length);
    errno = ENETUNREACH;
    return -1;
}

/// The files of a run are deleted at its end, so none must reach the disk.
int fsync(int file) { return is_virtual ? 0 : REAL(fsync)(file); }
