// Two functions that glibc declares only for _GNU_SOURCE, which Swift's Glibc module does not define.
#pragma once
#include <spawn.h>

extern int gulp_pipe2(int *ends, int flags) __asm__("pipe2");
extern int gulp_spawn_close_from(posix_spawn_file_actions_t *actions, int first)
    __asm__("posix_spawn_file_actions_addclosefrom_np");
