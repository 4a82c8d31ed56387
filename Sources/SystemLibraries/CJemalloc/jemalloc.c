#include "CJemalloc.h"
#include <jemalloc/jemalloc.h>
#include <stdint.h>

/// Read by jemalloc when the program starts; MALLOC_CONF in the environment goes before it.
const char *malloc_conf = "narenas:2,background_thread:true,dirty_decay_ms:5000,muzzy_decay_ms:0";

/// In place of the C library's, which knows only its own heap: gives all that is free back to the system.
int malloc_trim(size_t pad) {
    (void)pad;
    return mallctl("arena.4096.purge", NULL, NULL, NULL, 0) == 0;  // MALLCTL_ARENAS_ALL
}

size_t allocated_bytes(void) {
    uint64_t epoch = 1;
    size_t allocated = 0, size = sizeof allocated;
    mallctl("epoch", NULL, NULL, &epoch, sizeof epoch);  // Brings the figures up to date.
    mallctl("stats.allocated", &allocated, &size, NULL, 0);
    return allocated;
}
