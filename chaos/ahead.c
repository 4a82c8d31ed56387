// A library for LD_PRELOAD: the process's wall clock is a year ahead for as long as the file $AHEAD exists.
// If the file holds a number, the clock is that many seconds ahead.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static time_t lead(void) {
    const char *path = getenv("AHEAD");
    int file = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return 0;
    char text[24] = {0};
    ssize_t count = read(file, text, sizeof text - 1);
    close(file);
    return count > 0 ? atol(text) : 365L * 24 * 3600;
}

int clock_gettime(clockid_t id, struct timespec *value) {
    if (syscall(SYS_clock_gettime, id, value) != 0) return -1;
    if (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE) value->tv_sec += lead();
    return 0;
}

int gettimeofday(struct timeval *value, void *zone) {
    if (syscall(SYS_gettimeofday, value, zone) != 0) return -1;
    value->tv_sec += lead();
    return 0;
}

time_t time(time_t *result) {
    struct timeval value;
    if (gettimeofday(&value, NULL) != 0) return -1;
    if (result != NULL) *result = value.tv_sec;
    return value.tv_sec;
}
