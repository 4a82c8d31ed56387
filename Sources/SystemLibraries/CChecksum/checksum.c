#include "checksum.h"

#include <pthread.h>
#include <string.h>

// The oldest CPUs of both architectures lack the instruction. So only the functions marked USES_INSTRUCTION may contain it.
#if defined(__x86_64__)
#include <cpuid.h>

#define USES_INSTRUCTION __attribute__((target("sse4.2")))
#define extend_by_word __builtin_ia32_crc32di
#define extend_by_byte __builtin_ia32_crc32qi

int gulp_has_crc32c(void) {
    unsigned a, b, c = 0, d;
    return __get_cpuid(1, &a, &b, &c, &d) && (c & (1u << 20));  // SSE 4.2
}
#elif defined(__aarch64__) && defined(__AARCH64EL__)
#include <sys/auxv.h>

#define USES_INSTRUCTION __attribute__((target("crc")))
#define extend_by_word(crc, word) __builtin_arm_crc32cd((uint32_t)(crc), word)
#define extend_by_byte __builtin_arm_crc32cb

int gulp_has_crc32c(void) { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
#endif

#ifdef USES_INSTRUCTION
// The instruction takes up to three cycles, and the CPU can begin one in each. So three strips of a long input are summed side by side.
enum { strip_bytes = 1024 };

/// For each nibble of a checksum and each of its values: the checksum after a strip of zeros.
static uint32_t after_strip[8][16];
static pthread_once_t after_strip_once = PTHREAD_ONCE_INIT;

USES_INSTRUCTION static void fill_after_strip(void) {
    for (int nibble = 0; nibble < 8; nibble++) {
        for (uint64_t value = 0; value < 16; value++) {
            uint64_t crc = value << 4 * nibble;
            for (int offset = 0; offset < strip_bytes; offset += 8) crc = extend_by_word(crc, 0);
            after_strip[nibble][value] = (uint32_t)crc;
        }
    }
}

/// Extends `crc` by a strip whose own checksum began with 0. This works because a CRC is linear.
static uint64_t join_strip(uint64_t crc, uint64_t strip) {
    for (int nibble = 0; nibble < 8; nibble++) strip ^= after_strip[nibble][crc >> 4 * nibble & 15];
    return strip;
}

static uint64_t word_at(const unsigned char *bytes) {
    uint64_t word;
    memcpy(&word, bytes, 8);
    return word;
}

USES_INSTRUCTION uint32_t gulp_extend_crc32c(uint32_t crc, const void *bytes, size_t count) {
    const unsigned char *p = (const unsigned char *)bytes;
    uint64_t wide = crc;
    if (count >= 3 * strip_bytes) pthread_once(&after_strip_once, fill_after_strip);
    for (; count >= 3 * strip_bytes; count -= 3 * strip_bytes, p += 3 * strip_bytes) {
        uint64_t second = 0, third = 0;
        for (int offset = 0; offset < strip_bytes; offset += 8) {
            wide = extend_by_word(wide, word_at(p + offset));
            second = extend_by_word(second, word_at(p + strip_bytes + offset));
            third = extend_by_word(third, word_at(p + 2 * strip_bytes + offset));
        }
        wide = join_strip(join_strip(wide, second), third);
    }
    for (; count >= 8; count -= 8, p += 8) wide = extend_by_word(wide, word_at(p));
    crc = (uint32_t)wide;
    for (; count; count--) crc = extend_by_byte(crc, *p++);
    return crc;
}
#else
int gulp_has_crc32c(void) { return 0; }
uint32_t gulp_extend_crc32c(uint32_t crc, const void *bytes, size_t count) {
    (void)bytes, (void)count;
    return crc;
}
#endif
