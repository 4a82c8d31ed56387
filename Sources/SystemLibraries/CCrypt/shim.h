#pragma once
#include <crypt.h>

// Swift cannot import the large arrays of this structure, so it does not know its size.
static inline int crypt_scratch_bytes(void) { return (int)sizeof(struct crypt_data); }
