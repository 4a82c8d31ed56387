#define _GNU_SOURCE
#include "cguard.h"

#include <unistd.h>

int cguard_sync_file_system(int descriptor) { return syncfs(descriptor); }
