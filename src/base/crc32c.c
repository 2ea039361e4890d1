/* crc32c.c - CRC-32C by the instruction of x86-64 or of arm64, or by a table of half bytes. */
#include "base/crc32c.h"

#include "base/crc32c_internal.h"

/* The remainders of the 16 half bytes, for the reflected polynomial 0x82F63B78. Half bytes keep the table in
 * one cache line; the processors dkv is meant for do not come here. */
static const uint32_t crc32c_table[16] = {
    0x00000000, 0x105EC76F, 0x20BD8EDE, 0x30E349B1, 0x417B1DBC, 0x5125DAD3, 0x61C69362, 0x7198540D,
    0x82F63B78, 0x92A8FC17, 0xA24BB5A6, 0xB21572C9, 0xC38D26C4, 0xD3D3E1AB, 0xE330A81A, 0xF36E6F75,
};

uint32_t crc32c_portable(uint32_t crc, struct slice s)
{
    crc = ~crc;
    for (size_t i = 0; i < s.len; i++) {
        crc ^= s.data[i];
        crc = (crc >> 4) ^ crc32c_table[crc & 15];
        crc = (crc >> 4) ^ crc32c_table[crc & 15];
    }
    return ~crc;
}

#ifdef __x86_64__

#include <nmmintrin.h>
#include <wmmintrin.h>

#define CRC32C_X86 __attribute__((target("sse4.2,pclmul")))

#define CRC32C_LANE_BYTES ((size_t)256)
#define CRC32C_LANE_POWER 0xB9E02B86u /* x^(8 * CRC32C_LANE_BYTES - 33) modulo the polynomial, reflected */

CRC32C_X86 static inline uint64_t crc32c_word(uint64_t crc, const uint8_t *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof word);
    return _mm_crc32_u64(crc, word);
}

/* What a lane of zeroes would make of crc. The product and its reduction bring the missing x^33. */
CRC32C_X86 static inline uint64_t crc32c_skip_lane(uint64_t crc)
{
    __m128i power = _mm_cvtsi64_si128(CRC32C_LANE_POWER);
    __m128i product = _mm_clmulepi64_si128(_mm_cvtsi64_si128((int64_t)crc), power, 0);
    return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

/* The instruction takes three cycles, but one can begin in each: so three lanes are summed side by side, and
 * then joined (Gopal et al. 2011, "Fast CRC Computation for iSCSI Polynomial Using CRC32 Instruction"). */
CRC32C_X86 static inline uint64_t crc32c_three_lanes(uint64_t first, const uint8_t *at)
{
    uint64_t second = 0;
    uint64_t third = 0;
    for (size_t i = 0; i < CRC32C_LANE_BYTES; i += sizeof(uint64_t)) {
        first = crc32c_word(first, at + i);
        second = crc32c_word(second, at + i + CRC32C_LANE_BYTES);
        third = crc32c_word(third, at + i + 2 * CRC32C_LANE_BYTES);
    }
    return crc32c_skip_lane(crc32c_skip_lane(first) ^ second) ^ third;
}

CRC32C_X86 static uint32_t crc32c_x86(uint32_t crc, struct slice s)
{
    uint64_t wide = (uint32_t)~crc;
    size_t i = 0;
    bool can_join = __builtin_cpu_supports("pclmul"); /* virtual machines of level x86-64-v2 cannot */
    for (; can_join && s.len - i >= 3 * CRC32C_LANE_BYTES; i += 3 * CRC32C_LANE_BYTES) {
        wide = crc32c_three_lanes(wide, s.data + i);
    }
    for (; s.len - i >= sizeof(uint64_t); i += sizeof(uint64_t)) {
        wide = crc32c_word(wide, s.data + i);
    }
    uint32_t narrow = (uint32_t)wide;
    for (; i < s.len; i++) {
        narrow = _mm_crc32_u8(narrow, s.data[i]);
    }
    return ~narrow;
}

uint32_t crc32c_more(uint32_t crc, struct slice s)
{
    return __builtin_cpu_supports("sse4.2") ? crc32c_x86(crc, s) : crc32c_portable(crc, s);
}

#elif defined __AARCH64EL__

#include <sys/auxv.h>

/* Not by arm_acle.h: clang 14 has these there only if the whole program may use them. */
static uint32_t crc32c_arm(uint32_t crc, struct slice s)
{
    size_t i = 0;
    crc = ~crc;
    for (; s.len - i >= sizeof(uint64_t); i += sizeof(uint64_t)) {
        uint64_t word;
        memcpy(&word, s.data + i, sizeof word);
        __asm__ volatile(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
    }
    for (; i < s.len; i++) {
        __asm__ volatile(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(s.data[i]));
    }
    return ~crc;
}

uint32_t crc32c_more(uint32_t crc, struct slice s)
{
    return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0 ? crc32c_arm(crc, s) : crc32c_portable(crc, s);
}

#else

uint32_t crc32c_more(uint32_t crc, struct slice s)
{
    return crc32c_portable(crc, s);
}

#endif

uint32_t crc32c(struct slice s)
{
    return crc32c_more(0, s);
}
