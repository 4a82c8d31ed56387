/* refusing.so: a disk that refuses something.
 *
 *   LD_PRELOAD=refusing.so REFUSING=/some/where gulpd ...
 *
 * While the directory REFUSING has a file of one of these names,
 *   links    no file gets a second name (EPERM), as on exFAT
 *   tables   no table of a database is made (ENOSPC), as on a full disk
 *   room     no byte is written to a file of the state (ENOSPC)
 *   sync     the next sync of a file of the log fails (EIO). The file is removed with that: the disk fails once.
 *   haste    every sync takes 300 ms longer
 *   crawl    every sync takes 1.5 s longer
 *   hang     no sync ends
 *   apply    the thread "apply" stands still at its next look at the clock, which it takes only during a turn
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int path_of(const char *name, char *path) {
    const char *directory = getenv("REFUSING");
    return directory && snprintf(path, PATH_MAX, "%s/%s", directory, name) < PATH_MAX;
}

static int refuses(const char *name) {
    char path[PATH_MAX];
    return path_of(name, path) && access(path, F_OK) == 0;
}

static int failed(int error) {
    errno = error;
    return -1;
}

int link(const char *from, const char *to) { return linkat(AT_FDCWD, from, AT_FDCWD, to, 0); }

int linkat(int at, const char *from, int to_at, const char *to, int flags) {
    int (*real)(int, const char *, int, const char *, int) = dlsym(RTLD_NEXT, "linkat");
    return refuses("links") ? failed(EPERM) : real(at, from, to_at, to, flags);
}

static int opened(const char *function, const char *path, int flags, mode_t mode) {
    int (*real)(const char *, int, ...) = dlsym(RTLD_NEXT, function);
    size_t length = strlen(path);
    int is_new_table = (flags & O_CREAT) != 0 && length > 4 && strcmp(path + length - 4, ".sst") == 0;
    return is_new_table && refuses("tables") ? failed(ENOSPC) : real(path, flags, mode);
}

#define OPEN(name)                                     \
    int name(const char *path, int flags, ...) {       \
        mode_t mode = 0;                               \
        if ((flags & (O_CREAT | O_TMPFILE)) != 0) {    \
            va_list arguments;                         \
            va_start(arguments, flags);                \
            mode = va_arg(arguments, mode_t);          \
            va_end(arguments);                         \
        }                                              \
        return opened(#name, path, flags, mode);       \
    }
OPEN(open)
OPEN(open64)

static int lies_in(const char *folder, int fd) {
    char link[64], path[PATH_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t length = readlink(link, path, sizeof path - 1);
    path[length > 0 ? length : 0] = 0;
    return strstr(path, folder) != NULL;
}

ssize_t write(int fd, const void *bytes, size_t count) {
    return refuses("room") && lies_in("/member/state/", fd) ? failed(ENOSPC) : syscall(SYS_write, fd, bytes, count);
}

static void wait_while(const char *name) {
    while (refuses(name)) usleep(10000);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    /* A thread has its name by its first few calls. */
    static __thread int calls, is_apply;
    char name[16];
    if (calls < 8 && ++calls && prctl(PR_GET_NAME, name) == 0) is_apply = strcmp(name, "apply") == 0;
    if (is_apply) wait_while("apply");
    return syscall(SYS_clock_gettime, clock, time);
}

static int synced(const char *function, int fd) {
    int (*real)(int) = dlsym(RTLD_NEXT, function);
    char order[PATH_MAX];
    if (refuses("haste")) usleep(300000);
    if (refuses("crawl")) usleep(1500000);
    wait_while("hang");
    /* The thread that removes the order carries it out. */
    if (refuses("sync") && lies_in("/log/records/", fd) && path_of("sync", order) && unlink(order) == 0) return failed(EIO);
    return real(fd);
}
int fsync(int fd) { return synced("fsync", fd); }
int fdatasync(int fd) { return synced("fdatasync", fd); }
