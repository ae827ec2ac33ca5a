/* checksum.h - MD5 for ETags, and the checksums of x-amz-checksum-*. */
#ifndef DFS_CORE_S3_FORMAT_CHECKSUM_H
#define DFS_CORE_S3_FORMAT_CHECKSUM_H

#include "core/s3/format/text.h"

/* X(NAME, header or trailer, element, bytes) */
#define S3_ALGORITHM_MAP(X) \
    X(CRC32, "x-amz-checksum-crc32", "ChecksumCRC32", 4) \
    X(CRC32C, "x-amz-checksum-crc32c", "ChecksumCRC32C", 4) \
    X(CRC64NVME, "x-amz-checksum-crc64nvme", "ChecksumCRC64NVME", 8) \
    X(SHA1, "x-amz-checksum-sha1", "ChecksumSHA1", 20) \
    X(SHA256, "x-amz-checksum-sha256", "ChecksumSHA256", 32)

enum s3_algorithm {
    S3_NO_ALGORITHM,
#define X(name, field, element, bytes) S3_##name,
    S3_ALGORITHM_MAP(X)
#undef X
        S3_MD5, /* not one of the checksums, which lie between these two */
};

#define S3_DIGEST_BYTES_MAX 32
#define S3_MD5_BYTES 16
#define S3_SHA256_BYTES 32

const char *s3_algorithm_name(enum s3_algorithm algorithm);
const char *s3_algorithm_field(enum s3_algorithm algorithm);
const char *s3_algorithm_element(enum s3_algorithm algorithm);
size_t s3_algorithm_bytes(enum s3_algorithm algorithm);
bool s3_algorithm_is_crc(enum s3_algorithm algorithm);
/* By its name, header or element, in any case. S3_NO_ALGORITHM: unknown. */
enum s3_algorithm s3_algorithm_find(const char *text);

/* What all calculations share. It is not changed after its creation. */
struct s3_hashes;
struct s3_hashes *s3_hashes_new(void);
void s3_hashes_free(struct s3_hashes *hashes);

/* A running calculation. All zeros is one that calculates nothing. */
struct s3_hash {
    const struct s3_hashes *hashes;
    enum s3_algorithm algorithm;
    struct evp_md_ctx_st *context;
    uint64_t crc;
};

void s3_hash_init(struct s3_hash *hash, const struct s3_hashes *hashes, enum s3_algorithm algorithm);
void s3_hash_close(struct s3_hash *hash);
void s3_hash_add(struct s3_hash *hash, const void *bytes, size_t count);
/* Writes s3_algorithm_bytes bytes, a CRC with the highest first, and begins anew. */
void s3_hash_finish(struct s3_hash *hash, uint8_t *ret_digest);
/* For a CRC: as s3_hash_add of `count` bytes whose CRC is `digest`. O(log count). */
void s3_hash_add_crc(struct s3_hash *hash, const uint8_t *digest, uint64_t count);

/* The checksum of an object or part. */
struct s3_checksum {
    enum s3_algorithm algorithm;
    uint8_t digest[S3_DIGEST_BYTES_MAX];
    uint32_t parts; /* it is the checksum of so many checksums; 0: of the bytes */
};

#define S3_CHECKSUM_BYTES (S3_BASE64_BYTES(S3_DIGEST_BYTES_MAX) + 11)

/* BASE64 or BASE64-PARTS */
void s3_checksum_print(const struct s3_checksum *checksum, char ret_text[S3_CHECKSUM_BYTES]);
[[nodiscard]] bool s3_checksum_parse(enum s3_algorithm algorithm, const char *text, struct s3_checksum *ret_checksum);
bool s3_checksum_has_same_digest(const struct s3_checksum *a, const struct s3_checksum *b);

#endif
