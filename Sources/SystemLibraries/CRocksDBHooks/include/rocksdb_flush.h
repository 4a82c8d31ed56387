// Lets a program pace RocksDB's flushes. The C API has only a fixed rate, which would also hold for merges.
#pragma once

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct rocksdb_options_t;

/// Called on RocksDB's thread before a flush writes `bytes`. It may block.
typedef void (*gulp_before_flush_write)(void *context, int64_t bytes);

/// Installs `callback` in the options. `context` must outlive the database that is opened with them.
void gulp_observe_flush_writes(struct rocksdb_options_t *options, gulp_before_flush_write callback, void *context);

#ifdef __cplusplus
}
#endif
