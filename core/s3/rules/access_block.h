/* access_block.h - a bucket's public access block. */
#ifndef DFS_CORE_S3_RULES_ACCESS_BLOCK_H
#define DFS_CORE_S3_RULES_ACCESS_BLOCK_H

#include "core/s3/format/error.h"
#include "core/s3/format/text.h"

#include <stdint.h>

enum s3_block_flag {
    S3_BLOCKS_ACLS = 1,     /* requests with a public canned ACL are refused */
    S3_IGNORES_ACLS = 2,    /* no ACL has an effect anyway */
    S3_BLOCKS_POLICIES = 4, /* no policy that grants something can be stored */
    S3_RESTRICTS = 8,       /* neither the policy nor the gateway's setting `public` applies */
};

/* *ret_flags is a set of the above. `salt`: as for s3_xml_new. */
struct s3_error s3_access_block_parse(const struct s3_text *document, uint64_t salt, unsigned *ret_flags);

#endif
