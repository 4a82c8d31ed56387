// The C library's DNS resolver.
#pragma once
#include <netdb.h>
#include <resolv.h>

// Swift cannot import h_errno, which is a macro.
static inline int cresolver_last_error(void) { return h_errno; }
