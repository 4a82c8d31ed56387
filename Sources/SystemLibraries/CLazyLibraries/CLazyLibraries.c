#define _GNU_SOURCE
#include "CLazyLibraries.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

static const struct {
    const char *file;
    const char *package;
} libraries[] = {
    [LAZY_ARCHIVE] = {"libarchive.so.13", "libarchive13"},
    [LAZY_ARGON2] = {"libargon2.so.1", "libargon2-1"},
    [LAZY_BZIP2] = {"libbz2.so.1.0", "libbz2-1.0"},
    [LAZY_CRYPT] = {"libcrypt.so.1", "libcrypt1"},
    [LAZY_LZ4] = {"liblz4.so.1", "liblz4-1"},
    [LAZY_POSTGRES] = {"libpq.so.5", "libpq5"},
    [LAZY_SNAPPY] = {"libsnappy.so.1", "libsnappy1v5"},
    [LAZY_SQLITE] = {"libsqlite3.so.0", "libsqlite3-0"},
    [LAZY_SYSTEMD] = {"libsystemd.so.0", "libsystemd0"},
    [LAZY_ZSTD] = {"libzstd.so.1", "libzstd1"},
};

/// Ends the process as the system's loader does for a missing library.
static _Noreturn void fail(lazy_library library) {
    dprintf(STDERR_FILENO, "%s: %s; on Debian or Ubuntu, run: apt install %s\n", program_invocation_short_name, dlerror(),
            libraries[library].package);
    _exit(127);
}

static void *open_library(lazy_library library) {
    void *handle = dlopen(libraries[library].file, RTLD_LAZY);
    if (!handle) fail(library);
    return handle;
}

void lazy_library_load(lazy_library library) { open_library(library); }

// A stub does not know its function's signature. It declares every register that can hold an argument, so that the compiler
// preserves them all. The tail call leaves the arguments on the stack, and the result, untouched.
// No listed function may return a struct of more than 16 bytes: arm64 passes its address in x8, which a stub does not preserve.
#if defined(__x86_64__)
#define INTEGERS(type) type i0, type i1, type i2, type i3, type i4, type i5
#elif defined(__aarch64__)
#define INTEGERS(type) type i0, type i1, type i2, type i3, type i4, type i5, type i6, type i7
#else
#error "name the registers in which this architecture passes arguments"
#endif
#define FLOATS(type) type f0, type f1, type f2, type f3, type f4, type f5, type f6, type f7

typedef void (*function)(INTEGERS(long), FLOATS(double));

__attribute__((cold, noinline)) static function resolve(lazy_library library, const char *name, _Atomic function *known) {
    int saved = errno;
    function found = (function)dlsym(open_library(library), name);
    if (!found) fail(library);
    atomic_store_explicit(known, found, memory_order_release);
    errno = saved;
    return found;
}

// Hidden, so that the libraries' calls of each other do not come here.
#define LAZY(library, name)                                                                                                              \
    __attribute__((visibility("hidden"))) void name(INTEGERS(long), FLOATS(double)) {                                                    \
        static _Atomic function known;                                                                                                   \
        function target = atomic_load_explicit(&known, memory_order_acquire);                                                            \
        if (!target) target = resolve(LAZY_##library, #name, &known);                                                                    \
        __attribute__((musttail)) return target(INTEGERS(), FLOATS());                                                                   \
    }

#include "functions.h"
