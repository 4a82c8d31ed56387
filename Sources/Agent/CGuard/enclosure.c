#define _GNU_SOURCE
#include "cguard.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

// The machine's later mounts still arrive, and none of ours leaves the namespace.
static int leave_namespace(void) {
    if (unshare(CLONE_NEWNS) < 0) return -1;
    return mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL);
}

static int make_mount_point(const char *path, int is_directory) {
    char part[PATH_MAX];
    if (strlen(path) >= sizeof part) {
        errno = ENAMETOOLONG;
        return -1;
    }
    strcpy(part, path);
    for (char *slash = strchr(part + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        if (access(part, F_OK) < 0 && mkdir(part, 0755) < 0) return -1;
        *slash = '/';
    }
    return is_directory ? mkdir(path, 0755) : mknod(path, S_IFREG | 0644, 0);
}

// Puts an open file or directory back at its path, if that was hidden.
static int show(int descriptor, const char *path) {
    if (access(path, F_OK) == 0) return 0;
    struct stat status;
    struct statvfs system;
    if (fstat(descriptor, &status) < 0 || fstatvfs(descriptor, &system) < 0) return -1;
    char source[32];
    snprintf(source, sizeof source, "/proc/self/fd/%d", descriptor);
    if (make_mount_point(path, S_ISDIR(status.st_mode)) < 0 || mount(source, path, NULL, MS_BIND | MS_REC, NULL) < 0)
        return -1;
    // An earlier run as root may have left devices or set-user-ID programs here.
    unsigned long flags = MS_BIND | MS_REMOUNT | MS_NOSUID | MS_NODEV;
    if (system.f_flag & ST_RDONLY) flags |= MS_RDONLY;
    if (system.f_flag & ST_NOEXEC) flags |= MS_NOEXEC;
    return mount(NULL, path, NULL, flags, NULL);
}

static int replace(const char *path, const char *source) {
    return !source || mount(source, path, NULL, MS_BIND, NULL) == 0 || errno == ENOENT ? 0 : -1;
}

int cguard_enclose(const struct cguard_enclosure *enclosure) {
    if (leave_namespace() < 0) return -1;
    size_t count = 0;
    while (enclosure->shown[count]) count++;
    int descriptors[count + 1];
    for (size_t i = 0; i < count; i++) {
        descriptors[i] = open(enclosure->shown[i], O_PATH | O_CLOEXEC);
        if (descriptors[i] < 0 && errno != ENOENT) return -1;
    }
    if (replace("/etc/passwd", enclosure->passwd) < 0 || replace("/etc/group", enclosure->group) < 0) return -1;
    const unsigned long inert = MS_NOSUID | MS_NODEV | MS_NOEXEC;
    if (replace("/etc/hosts", enclosure->hosts) < 0) return -1;
    // The C library asks nscd first, which would answer from the machine's own file.
    if (enclosure->hosts) (void)mount("gulp", "/var/run/nscd", "tmpfs", inert, "mode=755,size=64k");
    for (char *const *path = enclosure->hidden; *path; path++) {
        // A directory inside another hidden one is gone already.
        if (mount("gulp", *path, "tmpfs", inert, "mode=755,size=64k") < 0 && errno != ENOENT) return -1;
    }
    for (size_t i = 0; i < count; i++) {
        if (descriptors[i] >= 0 && show(descriptors[i], enclosure->shown[i]) < 0) return -1;
    }
    if (!enclosure->hidden[0]) return 0;
    // Command lines may hold secrets. Linux before 5.8 and some containers refuse this mount, and the rest still holds.
    (void)mount("proc", "/proc", "proc", inert, "hidepid=invisible");
    return 0;
}

int cguard_stop_links(const char *path) {
    return mount(NULL, path, NULL, MS_BIND | MS_REMOUNT | MS_NOSYMFOLLOW | MS_NOSUID | MS_NODEV, NULL);
}

static void *probe(void *result) {
    *(int *)result = leave_namespace() == 0;
    return NULL;
}

int cguard_can_enclose(void) {
    // A namespace belongs to one thread, and ends with it.
    int result = 0;
    pthread_t thread;
    if (pthread_create(&thread, NULL, probe, &result) != 0) return 0;
    pthread_join(thread, NULL);
    return result;
}
