// CRC-32C (Castagnoli) by the CPU's own instruction, which C reaches and Swift does not.
#pragma once
#include <stddef.h>
#include <stdint.h>

/// Says whether this CPU has the instruction. The question is slow, so ask it once.
int gulp_has_crc32c(void);

/// Continues the raw (not inverted) `crc` over the bytes. Call it only if the CPU has the instruction.
uint32_t gulp_extend_crc32c(uint32_t crc, const void *bytes, size_t count);
