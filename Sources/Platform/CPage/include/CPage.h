#pragma once

#include <stddef.h>

/// A file of the page. All of them are UTF-8 text, so a NUL ends each.
typedef struct {
    const char *_Nonnull path;
    const unsigned char *_Nonnull text;
} page_file;

/// Returns the files inside the program, and their number in `count`.
const page_file *_Nonnull page_files(size_t *_Nonnull count);

/// Returns the pages of the manual, and their number in `count`.
const page_file *_Nonnull manual_files(size_t *_Nonnull count);

/// Returns the files of the shipped catalogue, and their number in `count`.
const page_file *_Nonnull catalogue_files(size_t *_Nonnull count);
