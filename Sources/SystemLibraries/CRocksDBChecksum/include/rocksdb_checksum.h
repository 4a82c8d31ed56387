// Lets RocksDB compute CRC-32C by the CPU's instruction. Linking this module is enough: the linker's `--wrap` in Package.swift leads RocksDB's
// calls of rocksdb::crc32c::Extend to the first function, and gives the original the name of the second.
#pragma once

#include <stddef.h>
#include <stdint.h>

uint32_t extend_for_rocksdb(uint32_t crc, const char *bytes, size_t count) __asm__("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");
uint32_t extend_by_rocksdb(uint32_t crc, const char *bytes, size_t count) __asm__("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");
