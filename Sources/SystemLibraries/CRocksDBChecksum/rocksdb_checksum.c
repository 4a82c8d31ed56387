#include "rocksdb_checksum.h"

#include <stdbool.h>

#include "checksum.h"

/// It is set before any thread starts.
static bool has_instruction;

__attribute__((constructor)) static void choose(void) { has_instruction = gulp_has_crc32c(); }

// Debian builds RocksDB for amd64 without the instruction, and so checks a blob in several times the time that reading it takes.
uint32_t extend_for_rocksdb(uint32_t crc, const char *bytes, size_t count) {
    return has_instruction ? ~gulp_extend_crc32c(~crc, bytes, count) : extend_by_rocksdb(crc, bytes, count);
}
