#define _GNU_SOURCE
#include "cguard.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

int cguard_sync_file_system(int descriptor) { return syncfs(descriptor); }

int cguard_memory_file(void) { return memfd_create("gulp", MFD_CLOEXEC); }

int cguard_locate(int folder, const char *name, int follows_link) {
    return openat(folder, name, O_PATH | O_CLOEXEC | (follows_link ? 0 : O_NOFOLLOW));
}

int cguard_change_owner(int descriptor, uid_t uid, gid_t gid) {
    return fchownat(descriptor, "", uid, gid, AT_EMPTY_PATH);
}

int cguard_enter_mounts(int mounts) { return unshare(CLONE_FS) < 0 ? -1 : setns(mounts, CLONE_NEWNS); }

int cguard_bind(int descriptor, const char *place) {
    // Unlike mount(2), these two calls need no /proc that shows the caller. Their wrappers would make `megam` need a newer glibc.
    int tree = syscall(SYS_open_tree, descriptor, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);
    if (tree < 0) return -1;
    int result = syscall(SYS_move_mount, tree, "", AT_FDCWD, place, MOVE_MOUNT_F_EMPTY_PATH);
    int error = errno;
    close(tree);
    errno = error;
    return result;
}

int cguard_unbind(const char *place) { return umount2(place, MNT_DETACH | UMOUNT_NOFOLLOW); }

int cguard_move_new(int from, int to, const char *name) { return renameat2(from, name, to, name, RENAME_NOREPLACE); }

// An attribute that this process may not set is left out, as by `cp --archive`.
static void copy_attributes(int from, int to) {
    // Linux limits a list and a value to this size.
    char names[65536], value[65536];
    ssize_t length = flistxattr(to, names, sizeof names);
    for (char *name = names; length > 0 && name < names + length; name += strlen(name) + 1) fremovexattr(to, name);
    length = flistxattr(from, names, sizeof names);
    for (char *name = names; length > 0 && name < names + length; name += strlen(name) + 1) {
        ssize_t size = fgetxattr(from, name, value, sizeof value);
        if (size >= 0) fsetxattr(to, name, value, size, 0);
    }
}

int cguard_copy_metadata(int from, int to) {
    struct stat status;
    if (fstat(from, &status) < 0) return -1;
    // A change of the owner drops capabilities and the set-user-ID bit, so it comes first.
    if (fchown(to, status.st_uid, status.st_gid) < 0 && geteuid() == 0) return -1;
    copy_attributes(from, to);
    const struct timespec times[] = {status.st_atim, status.st_mtim};
    return fchmod(to, status.st_mode & 07777) < 0 ? -1 : futimens(to, times);
}
