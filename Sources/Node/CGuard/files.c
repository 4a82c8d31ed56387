#define _GNU_SOURCE
#include "cguard.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/mount.h>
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
    // Unlike mount(2), these two calls need no /proc that shows the caller.
    int tree = open_tree(descriptor, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);
    if (tree < 0) return -1;
    int result = move_mount(tree, "", AT_FDCWD, place, MOVE_MOUNT_F_EMPTY_PATH);
    int error = errno;
    close(tree);
    errno = error;
    return result;
}

int cguard_unbind(const char *place) { return umount2(place, MNT_DETACH | UMOUNT_NOFOLLOW); }

int cguard_move_new(int from, int to, const char *name) { return renameat2(from, name, to, name, RENAME_NOREPLACE); }
