#pragma once

// glibc declares this only under _GNU_SOURCE, without which Swift imports it.
int syncfs(int descriptor);
