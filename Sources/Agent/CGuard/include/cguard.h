// The system calls of a guard that Swift cannot make: fork and exec, and those that the Glibc module leaves out.
// Every function that returns int or pid_t answers -1 with errno set when it fails, unless it says otherwise.
#ifndef CGUARD_H
#define CGUARD_H

#include <stdint.h>
#include <sys/types.h>

/// The step of starting a child that failed, as `cguard_start_failure` reports it.
enum cguard_step {
    CGUARD_STEP_PREPARE = 1,  // session, signals, descriptors
    CGUARD_STEP_IDENTITY = 2, // setgroups, setgid, setuid
    CGUARD_STEP_DIRECTORY = 3,
    CGUARD_STEP_EXEC = 4,
    CGUARD_STEP_ENCLOSURE = 5,
    CGUARD_STEP_CGROUP = 6,
};

/// The record that a child writes to the start pipe if it cannot execute its command.
struct cguard_start_failure {
    int32_t step;
    int32_t error;
};

/// A child's view of the file system; see MountNamespace.swift. Both lists end with NULL.
struct cguard_enclosure {
    char *const *hidden;
    char *const *shown;
    const char *passwd; // or NULL
    const char *group;  // or NULL
    const char *hosts;  // or NULL
};

/// Moves the calling process, which must have one thread, into a mount namespace with this view.
int cguard_enclose(const struct cguard_enclosure *enclosure);

/// Keeps the kernel from following any link, and from opening any device, on the mount at `path`.
int cguard_stop_links(const char *path);

/// Returns 1 if the caller may make a mount namespace, and 0 otherwise.
int cguard_can_enclose(void);

/// Returns 1 if the caller may change routes and the packet filter, and 0 otherwise.
int cguard_can_change_network(void);

/// Adds a route to an IPv4 network through the device `lo`, unless it is there. The numbers are in the host's order.
int cguard_route_to_loopback(uint32_t network, uint32_t mask);

/// Lets a bridge send frames back to the container that they came from. `pid` is a process of that container.
int cguard_enable_hairpin(int pid);

/// Moves the calling thread into the network of a process. It must be a thread that does nothing else.
int cguard_enter_network(int pid);

/// Moves an entry from one folder to another, unless that has the name already.
int cguard_move_new(int from, int to, const char *name);

/// Gives an open file the owner, the mode, the extended attributes and the times of another.
int cguard_copy_metadata(int from, int to);

/// Makes everything durable that was written to the file system of an open file.
int cguard_sync_file_system(int descriptor);

/// Returns a descriptor that only locates an entry of a folder (O_PATH).
int cguard_locate(int folder, const char *name, int follows_link);

/// Changes the owner of the file that such a descriptor locates.
int cguard_change_owner(int descriptor, uid_t uid, gid_t gid);

/// Moves the calling thread, for good, into an open mount namespace.
int cguard_enter_mounts(int mounts);

/// Mounts the file or folder of a descriptor at `place`.
int cguard_bind(int descriptor, const char *place);

/// Ends the mount at `place`. Those who use it keep it.
int cguard_unbind(const char *place);

/// The values that a child needs between fork and exec, prepared before, because nothing may be allocated there.
struct cguard_start {
    const char *path;
    char *const *argv;
    char *const *envp;
    const char *directory;
    int standard_input; // -1 for /dev/null; a terminal becomes the child's controlling one
    int standard_output;
    int standard_error;
    int start_pipe; // close-on-exec: end of file means that exec succeeded
    int change_identity;
    uid_t uid;
    gid_t gid;
    const gid_t *groups;
    size_t group_count;
    int no_new_privileges;
    const struct cguard_enclosure *enclosure; // or NULL
    int cgroup;                               // the open cgroup.procs of the group to join, or -1
};

/// Forks and executes: new session, signals as new, killed when the caller dies.
/// Only the fork's own failure is answered here; the rest comes through the start pipe.
pid_t cguard_start_child(const struct cguard_start *start);

/// Raises this process's limit of open files to the hard limit. The guards that it starts get the original limit.
int cguard_raise_open_files(void);

/// Starts a guard in a session of its own with clean signals: /dev/null as input and output, `errors` (appended) as
/// standard error, `lock` as descriptor 3, and nothing else. Answers an errno, 0 for success.
int cguard_spawn(const char *path, char *const *argv, char *const *envp, int lock, const char *errors, pid_t *pid);

/// Makes orphaned descendants the caller's children.
int cguard_become_subreaper(void);

/// Sets every descriptor from `first` on to be closed by exec.
int cguard_close_on_exec_from(int first);

/// An exclusive lock of the whole file that belongs to the open file description: children and spawned processes
/// that were given the descriptor hold it too, until the last of them closes it or dies.
int cguard_lock(int descriptor);

/// Releases the lock for all processes that share it.
int cguard_unlock(int descriptor);

/// Returns 1 if another open file description holds the lock, and 0 otherwise. It does not acquire the lock.
int cguard_lock_is_held(int descriptor);

int cguard_pidfd_open(pid_t pid);
int cguard_pidfd_kill(int pidfd, int signal);
int cguard_pidfd_getfd(int pidfd, int descriptor);

/// Reaps the process if it is a dead child of the caller; anything else is left alone.
void cguard_pidfd_reap(int pidfd);

/// How a child ended.
struct cguard_death {
    pid_t pid;
    int signalled; // 0: `status` is an exit code, else a signal
    int status;
};

/// Looks for a dead child and leaves it unreaped. 1: found, 0: none is dead yet (`wait` was 0), -1 with ECHILD: no children.
int cguard_find_dead(int wait, struct cguard_death *death);

/// Reaps one dead child.
int cguard_reap(pid_t pid);

/// Reaps a child if it is dead; 0 if it lives.
int cguard_reap_if_dead(pid_t pid);

/// Ignores SIGHUP, SIGINT, SIGQUIT, SIGPIPE, SIGXFSZ and SIGUSR2, blocks SIGCHLD, SIGTERM and SIGUSR1, and answers a signalfd for these.
int cguard_take_signals(void);

/// The next signal of a descriptor of `cguard_take_signals`, 0 when there is none.
int cguard_next_signal(int descriptor);

/// A pipe whose reading end `ends[0]` does not block; both are closed by exec.
int cguard_pipe(int ends[2]);

/// A pseudo-terminal whose master `ends[0]` does not block; both are closed by exec.
int cguard_terminal(int ends[2]);

/// A timer on CLOCK_BOOTTIME, which goes on while the machine sleeps.
int cguard_timer(void);

/// Sets a timer to an absolute time in nanoseconds; 0 or less disarms it.
int cguard_timer_set(int descriptor, int64_t nanoseconds);

/// An empty file in memory, which is closed by exec.
int cguard_memory_file(void);

/// A non-blocking eventfd.
int cguard_event(void);

#endif
