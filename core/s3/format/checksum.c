#include "core/s3/format/checksum.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"

#include <isa-l/crc.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

/* Reflected: the highest bit is the coefficient of x^0. */
#define CRC32_POLYNOMIAL UINT64_C(0xedb88320)
#define CRC32C_POLYNOMIAL UINT64_C(0x82f63b78)
#define CRC64_POLYNOMIAL UINT64_C(0x9a6c9329ac4bc9b5)
#define SLICES 8
#define PARTS_MAX 10000

static const struct {
    const char *name;
    const char *field;
    const char *element;
    size_t bytes;
} algorithms[] = {{"", "", "", 0},
#define X(name, field, element, bytes) {#name, field, element, bytes},
                  S3_ALGORITHM_MAP(X)
#undef X
                      {"MD5", "", "", S3_MD5_BYTES}};

struct s3_hashes {
    EVP_MD *digests[S3_MD5 + 1];
    uint64_t crc64[SLICES][256]; /* [k][b]: of the byte b followed by k zeros. ISA-L has this CRC only from 2.31 on */
};

const char *s3_algorithm_name(enum s3_algorithm algorithm)
{
    return algorithms[algorithm].name;
}

const char *s3_algorithm_field(enum s3_algorithm algorithm)
{
    return algorithms[algorithm].field;
}

const char *s3_algorithm_element(enum s3_algorithm algorithm)
{
    return algorithms[algorithm].element;
}

size_t s3_algorithm_bytes(enum s3_algorithm algorithm)
{
    return algorithms[algorithm].bytes;
}

bool s3_algorithm_is_crc(enum s3_algorithm algorithm)
{
    return algorithm == S3_CRC32 || algorithm == S3_CRC32C || algorithm == S3_CRC64NVME;
}

enum s3_algorithm s3_algorithm_find(const char *text)
{
    for (enum s3_algorithm i = S3_NO_ALGORITHM + 1; i < S3_MD5; i++) {
        if (s3_equal_ignoring_case(text, algorithms[i].name) || s3_equal_ignoring_case(text, algorithms[i].field) ||
            s3_equal_ignoring_case(text, algorithms[i].element))
            return i;
    }
    return S3_NO_ALGORITHM;
}

static uint64_t times_x(uint64_t value, uint64_t polynomial)
{
    return value >> 1 ^ ((value & 1) != 0 ? polynomial : 0);
}

struct s3_hashes *s3_hashes_new(void)
{
    struct s3_hashes *hashes = dfs_alloc_zero(sizeof *hashes);

    for (enum s3_algorithm i = S3_SHA1; i <= S3_MD5; i++) {
        hashes->digests[i] = EVP_MD_fetch(NULL, algorithms[i].name, NULL);
        DFS_ASSERT(hashes->digests[i] != NULL);
    }
    for (unsigned byte = 0; byte < 256; byte++) {
        uint64_t crc = byte;

        for (unsigned bit = 0; bit < 8 * SLICES; bit++) {
            crc = times_x(crc, CRC64_POLYNOMIAL);
            hashes->crc64[bit / 8][byte] = crc;
        }
    }
    return hashes;
}

void s3_hashes_free(struct s3_hashes *hashes)
{
    for (enum s3_algorithm i = S3_SHA1; i <= S3_MD5; i++)
        EVP_MD_free(hashes->digests[i]);
    dfs_free(hashes);
}

static uint64_t crc64(const struct s3_hashes *hashes, uint64_t before, const uint8_t *at, size_t count)
{
    const uint64_t (*table)[256] = hashes->crc64;
    uint64_t crc = ~before;

    for (; count >= SLICES; count -= SLICES, at += SLICES) {
        crc = table[7][(crc ^ at[0]) & 255] ^ table[6][(crc >> 8 ^ at[1]) & 255] ^ table[5][(crc >> 16 ^ at[2]) & 255] ^
              table[4][(crc >> 24 ^ at[3]) & 255] ^ table[3][(crc >> 32 ^ at[4]) & 255] ^
              table[2][(crc >> 40 ^ at[5]) & 255] ^ table[1][(crc >> 48 ^ at[6]) & 255] ^ table[0][crc >> 56 ^ at[7]];
    }
    for (; count > 0; count--, at++)
        crc = table[0][(crc ^ *at) & 255] ^ crc >> 8;
    return ~crc;
}

static void begin(struct s3_hash *hash)
{
    hash->crc = 0;
    if (hash->context == NULL)
        return;
    const int done = EVP_DigestInit_ex2(hash->context, hash->hashes->digests[hash->algorithm], NULL);

    DFS_ASSERT(done == 1);
}

void s3_hash_init(struct s3_hash *hash, const struct s3_hashes *hashes, enum s3_algorithm algorithm)
{
    *hash = (struct s3_hash){.hashes = hashes, .algorithm = algorithm};
    if (hashes->digests[algorithm] != NULL) {
        hash->context = EVP_MD_CTX_new();
        DFS_ASSERT(hash->context != NULL);
    }
    begin(hash);
}

void s3_hash_close(struct s3_hash *hash)
{
    EVP_MD_CTX_free(hash->context);
    *hash = (struct s3_hash){0};
}

void s3_hash_add(struct s3_hash *hash, const void *bytes, size_t count)
{
    if (hash->context != NULL)
        (void)EVP_DigestUpdate(hash->context, bytes, count);
    else if (hash->algorithm == S3_CRC32)
        hash->crc = crc32_gzip_refl((uint32_t)hash->crc, bytes, count);
    else if (hash->algorithm == S3_CRC32C)
        hash->crc = dfs_crc32c((uint32_t)hash->crc, bytes, count);
    else if (hash->algorithm == S3_CRC64NVME)
        hash->crc = crc64(hash->hashes, hash->crc, bytes, count);
}

void s3_hash_finish(struct s3_hash *hash, uint8_t *ret_digest)
{
    const size_t bytes = s3_algorithm_bytes(hash->algorithm);

    if (hash->context != NULL)
        (void)EVP_DigestFinal_ex(hash->context, ret_digest, NULL);
    for (size_t i = 0; hash->context == NULL && i < bytes; i++)
        ret_digest[i] = (uint8_t)(hash->crc >> 8 * (bytes - 1 - i));
    begin(hash);
}

/* Modulo the polynomial. `one` is the bit of x^0. */
static uint64_t multiply(uint64_t a, uint64_t b, uint64_t polynomial, uint64_t one)
{
    uint64_t product = 0;

    for (uint64_t bit = one; bit != 0; bit >>= 1, b = times_x(b, polynomial))
        product ^= (a & bit) != 0 ? b : 0;
    return product;
}

/* The CRC of a followed by b is crc(a) * x^(8 * length of b) + crc(b). */
void s3_hash_add_crc(struct s3_hash *hash, const uint8_t *digest, uint64_t count)
{
    DFS_ASSERT(s3_algorithm_is_crc(hash->algorithm));
    const size_t bytes = s3_algorithm_bytes(hash->algorithm);
    const uint64_t one = hash->algorithm == S3_CRC64NVME ? UINT64_C(1) << 63 : UINT64_C(1) << 31;
    const uint64_t polynomial = hash->algorithm == S3_CRC64NVME ? CRC64_POLYNOMIAL
                                : hash->algorithm == S3_CRC32   ? CRC32_POLYNOMIAL
                                                                : CRC32C_POLYNOMIAL;
    uint64_t added = 0;

    for (uint64_t power = one >> 8; count != 0; count >>= 1, power = multiply(power, power, polynomial, one)) {
        if ((count & 1) != 0)
            hash->crc = multiply(hash->crc, power, polynomial, one);
    }
    for (size_t i = 0; i < bytes; i++)
        added = added << 8 | digest[i];
    hash->crc ^= added;
}

void s3_checksum_print(const struct s3_checksum *checksum, char ret_text[S3_CHECKSUM_BYTES])
{
    s3_base64_print(checksum->digest, s3_algorithm_bytes(checksum->algorithm), ret_text);
    const size_t count = strlen(ret_text);

    if (checksum->parts > 0)
        (void)snprintf(ret_text + count, S3_CHECKSUM_BYTES - count, "-%u", checksum->parts);
}

bool s3_checksum_parse(enum s3_algorithm algorithm, const char *text, struct s3_checksum *ret_checksum)
{
    const size_t count = strcspn(text, "-");
    char digest[S3_CHECKSUM_BYTES];
    uint64_t parts = 0;

    if (algorithm == S3_NO_ALGORITHM || count >= sizeof digest ||
        (text[count] == '-' && (!s3_number_parse(text + count + 1, &parts) || parts == 0 || parts > PARTS_MAX)))
        return false;
    memcpy(digest, text, count);
    digest[count] = '\0';
    *ret_checksum = (struct s3_checksum){.algorithm = algorithm, .parts = (uint32_t)parts};
    return s3_base64_parse(digest, s3_algorithm_bytes(algorithm), ret_checksum->digest);
}

bool s3_checksum_has_same_digest(const struct s3_checksum *a, const struct s3_checksum *b)
{
    return a->algorithm == b->algorithm && memcmp(a->digest, b->digest, s3_algorithm_bytes(a->algorithm)) == 0;
}
