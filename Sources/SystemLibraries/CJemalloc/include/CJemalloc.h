/// Makes jemalloc the allocator of the program that links this: of its own code and of every library's. Nothing has to be called for that.
/// Why, and by which settings: docs/contributing/decisions/threads.md.
#pragma once
#include <stddef.h>

/// Bytes that the program has allocated and not freed, rounded up as jemalloc does.
size_t allocated_bytes(void);
