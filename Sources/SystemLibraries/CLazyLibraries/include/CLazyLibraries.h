// Loads a shared library at the first call of one of its functions.
//
// The programs are one file, and each needs only some of that file's libraries. If the file named them all, `megam` would not start
// on a laptop without libpq, and every command would wait for 25 libraries that it never calls. So this module defines the functions
// that we call, each as a jump into its library, and the linker drops the library (`--as-needed`).
#pragma once

typedef enum {
    LAZY_ARCHIVE,
    LAZY_ARGON2,
    LAZY_BZIP2,
    LAZY_CRYPT,
    LAZY_LZ4,
    LAZY_POSTGRES,
    LAZY_SNAPPY,
    LAZY_SQLITE,
    LAZY_SYSTEMD,
    LAZY_ZSTD,
} lazy_library;

/// Loads the library now. If it is missing, the process names the package that has it, and exits with 127.
void lazy_library_load(lazy_library library);
