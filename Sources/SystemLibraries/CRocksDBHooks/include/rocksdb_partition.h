// Keeps the kinds of keys in tables of their own. RocksDB's partitioner by prefix would also cut off tiny tables, each of which stays open.
#pragma once

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct rocksdb_options_t;

/// Makes a merge end its table where the keys' first byte changes, if the table has at least `least_bytes`.
void gulp_partition_tables(struct rocksdb_options_t *options, uint64_t least_bytes);

#ifdef __cplusplus
}
#endif
