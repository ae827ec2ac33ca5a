#include "core/base/crc32c.h"

#include "core/base/assert.h"
#include "core/base/limits.h"

#include <isa-l/crc.h>

/* The most bytes for one call, because ISA-L takes the length as an int. */
#define ISAL_BYTES_MAX (1 << 30)

/* RFC 3720 inverts the register before and after, which ISA-L leaves to its caller. Undoing the last inversion first
 * lets a checksum continue an earlier one. */
uint32_t dfs_crc32c(uint32_t crc, const void *bytes, size_t count)
{
    unsigned char *at = (unsigned char *)(uintptr_t)bytes; /* not const in ISA-L, which only reads */
    uint32_t rest = ~crc;

    while (count > 0) {
        const size_t part = count < ISAL_BYTES_MAX ? count : ISAL_BYTES_MAX;

        rest = crc32_iscsi(at, (int)part, rest);
        at += part;
        count -= part;
    }
    return ~rest;
}

/*
 * Combination. A checksum is a polynomial over GF(2) modulo P; bit 31 is the coefficient of x^0. The checksum of a
 * followed by b is a * x^(8 * length of b) + b. The inversions cancel out.
 */

/* x^(2^k) mod P. P is (x + 1) times a primitive polynomial of degree 31, so x^(2^31) is x again. */
#define POWERS 31
static const uint32_t powers[POWERS] = {
    0x40000000, 0x20000000, 0x08000000, 0x00800000, 0x00008000, 0x82f63b78, 0x6ea2d55c, 0x18b8ea18,
    0x510ac59a, 0xb82be955, 0xb8fdb1e7, 0x88e56f72, 0x74c360a4, 0xe4172b16, 0x0d65762a, 0x35d73a62,
    0x28461564, 0xbf455269, 0xe2ea32dc, 0xfe7740e6, 0xf946610b, 0x3c204f8f, 0x538586e3, 0x59726915,
    0x734d5309, 0xbc1ac763, 0x7d0722cc, 0xd289cabe, 0xe94ca9bc, 0x05b74f3f, 0xa51e1f42,
};

/* A carry-less product out of integer ones: with only every fourth bit set, carries fall into the gaps. */
static uint32_t multiply(uint32_t a, uint32_t b)
{
    const uint64_t fourth = UINT64_C(0x1111111111111111);
    uint64_t product = 0;

    for (unsigned i = 0; i < 4; i++) {
        const uint64_t part = a & fourth << i;

        product ^= (part * (b & fourth) & fourth << i) ^ (part * (b & fourth << 1) & fourth << (i + 1) % 4) ^
                   (part * (b & fourth << 2) & fourth << (i + 2) % 4) ^
                   (part * (b & fourth << 3) & fourth << (i + 3) % 4);
    }
    product <<= 1;
    /* The lower half has the terms from x^32 on, which a checksum reduces modulo P. */
    uint8_t excess[] = {(uint8_t)product, (uint8_t)(product >> 8), (uint8_t)(product >> 16), (uint8_t)(product >> 24)};

    return (uint32_t)(product >> 32) ^ crc32_iscsi(excess, sizeof excess, 0);
}

uint32_t dfs_crc32c_combine(uint32_t crc_a, uint32_t crc_b, uint64_t b_bytes)
{
    uint32_t moved = crc_a;

    if (crc_a == 0)
        return crc_b; /* `a` is empty, or adds nothing */
    for (; b_bytes != 0; b_bytes &= b_bytes - 1)
        moved = multiply(powers[(__builtin_ctzll(b_bytes) + 3) % POWERS], moved); /* 3: bytes to bits */
    return moved ^ crc_b;
}

size_t dfs_crc32c_chunks(const void *bytes, size_t count, uint32_t *ret_crcs, size_t crcs_max)
{
    const uint8_t *at = bytes;
    size_t chunks = 0;

    while (count > 0) {
        const size_t part = count < DFS_CHUNK_BYTES ? count : DFS_CHUNK_BYTES;

        DFS_ASSERT(chunks < crcs_max);
        ret_crcs[chunks++] = dfs_crc32c(0, at, part);
        at += part;
        count -= part;
    }
    return chunks;
}
