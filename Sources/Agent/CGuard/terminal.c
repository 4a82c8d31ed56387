#define _GNU_SOURCE
#include "cguard.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

int cguard_terminal(int ends[2]) {
    const int flags = O_RDWR | O_NOCTTY | O_CLOEXEC;
    char name[64];
    ends[0] = posix_openpt(flags | O_NONBLOCK);
    if (ends[0] < 0) return -1;
    ends[1] = unlockpt(ends[0]) == 0 && ptsname_r(ends[0], name, sizeof name) == 0 ? open(name, flags) : -1;
    if (ends[1] >= 0) return 0;
    int error = errno;
    close(ends[0]);
    errno = error;
    return -1;
}
