#pragma once
#include <archive.h>
#include <archive_entry.h>
#include <locale.h>

// Swift cannot import the macro of the mask.
static inline locale_t gulp_new_utf8_locale(void) { return newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0); }
