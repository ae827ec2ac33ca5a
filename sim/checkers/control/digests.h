/*
 * digests.h - hashes of a metadata server's durable state, to compare two servers, or a server and a restart.
 *
 * There is one hash for each field of each journal record, so a new record or field does not compile until digests.c
 * says where the state keeps it.
 */
#ifndef DFS_SIM_CHECKERS_CONTROL_DIGESTS_H
#define DFS_SIM_CHECKERS_CONTROL_DIGESTS_H

#include "core/meta/journal/record.h"

struct dfs_meta;

/* These structs have one byte for each field, so that offsetof numbers the fields, and sizeof counts them. */
#define SIM_BYTE(S, name, ...) char name;
#define SIM_BYTES SIM_BYTE, SIM_BYTE, SIM_BYTE, SIM_BYTE, SIM_BYTE, SIM_BYTE, SIM_BYTE, SIM_BYTE, SIM_BYTE
#define X(number, NAME, name) \
    struct sim_fields_of_##name { \
        DFS_EXPAND(META_FIELDS_R_##NAME, 0, SIM_BYTES) \
    } name;
struct sim_record_fields {
    META_RECORD_MAP(X)
};
#undef X

#define SIM_DIGEST_FIELDS sizeof(struct sim_record_fields)

struct sim_digests {
    uint64_t sums[SIM_DIGEST_FIELDS];
    /* One bit for each kind of value that the field has somewhere in the state, such as one, two or a larger one. */
    uint32_t kinds[SIM_DIGEST_FIELDS];
    bool is_momentary[SIM_DIGEST_FIELDS]; /* it also changes without a record, as the service time does */
};

/* Reads the whole state, which must be at a batch boundary. Of the outcomes of requests, it reads only the newest. */
#define SIM_DIGEST_OUTCOMES 16
void sim_digests_of(const struct dfs_meta *meta, struct sim_digests *ret_digests);

enum sim_likeness {
    SIM_SAME_BATCH, /* both have applied the same batches */
    SIM_SAME_MOMENT /* one has been loaded from a checkpoint of the other, and no time has passed */
};

struct sim_difference {
    const char *record; /* such as "FOLDER"; NULL: there is no difference */
    const char *field;
};

struct sim_difference sim_digests_difference(const struct sim_digests *a, const struct sim_digests *b,
                                             enum sim_likeness likeness);

#endif
