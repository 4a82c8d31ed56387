#pragma once

#include <rocksdb/options.h>

// The C API's handle. No header declares its one member, so StorageTests checks that each hook takes effect.
struct rocksdb_options_t {
    rocksdb::Options rep;
};
