#define _GNU_SOURCE
#include "rocksdb_checksum.h"

#include <dlfcn.h>

#include "checksum.h"

// Debian builds RocksDB without the instruction, and so checks a blob in several times the time that reading it takes. The dynamic linker prefers
// the program's definition of rocksdb::crc32c::Extend to the library's. A RocksDB that names it otherwise just uses its own.
#define EXTEND "_ZN7rocksdb6crc32c6ExtendEjPKcm"

/// The library's function, on a CPU that lacks the instruction. It is set before any thread starts.
static uint32_t (*extend_by_table)(uint32_t, const char *, size_t);

__attribute__((constructor)) static void choose(void) {
    if (!gulp_has_crc32c()) extend_by_table = dlsym(RTLD_NEXT, EXTEND);
}

__attribute__((visibility("default"))) uint32_t extend_for_rocksdb(uint32_t crc, const char *bytes, size_t count) __asm__(EXTEND);

uint32_t extend_for_rocksdb(uint32_t crc, const char *bytes, size_t count) {
    return extend_by_table ? extend_by_table(crc, bytes, count) : ~gulp_extend_crc32c(~crc, bytes, count);
}
