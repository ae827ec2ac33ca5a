/*
 * codec.h - the encoding of a saved state. One function both saves and loads each structure, so the two cannot differ.
 *
 * The first error of a load sticks. From then on all numbers are 0 and all texts NULL.
 */
#ifndef DFS_CORE_FILES_HANDOVER_CODEC_H
#define DFS_CORE_FILES_HANDOVER_CODEC_H

#include "core/base/cursor.h"
#include "core/files/state/request.h"

/* A number takes 7 bits in each byte. */
#define FILES_NUMBER_BYTES_MAX 10

/* The version that can hold fences and refused writes. */
#define FILES_STATE_WITH_FAULTS 2

/* The version that no longer says what the cluster and the kernel lack. */
#define FILES_STATE_WITHOUT_FEATURES 3

struct files_codec {
    struct dfs_files *files;
    bool loads;
    bool only_checks; /* the machine is thrown away after the load */
    uint32_t version;
    const char *error; /* the invalid part; NULL: none */
    struct dfs_rd in;
    struct dfs_wr out; /* grows */

    /* The nodes that are no leaves (leaves.h). A load has a use of each. */
    struct files_node **linked;
    size_t linked_count;
};

/* Saves or loads an unsigned or boolean field; an enum or another field with a limit; or a status. */
#define CARRY(codec, field) CARRY_UP_TO(codec, field, (typeof(field))-1)
#define CARRY_UP_TO(codec, field, most) ((field) = (typeof(field))dfs_files_carry(codec, field, most, #field))
#define CARRY_STATUS(codec, field) CARRY_UP_TO(codec, field, DFS_STATUS_COUNT - 1)

/* Rejects the state unless `holds`. Returns whether it is still valid. Saving checks nothing. */
static inline bool dfs_files_codec_expect(struct files_codec *codec, bool holds, const char *what)
{
    if (!holds && codec->loads && codec->error == NULL) {
        codec->error = what;
        codec->in.at = codec->in.end;
    }
    return codec->error == NULL;
}

void dfs_files_codec_reserve(struct files_codec *codec, size_t bytes);
void dfs_files_codec_link(struct files_codec *codec, struct files_node *node);

/* Each of these takes what is saved, and returns that or what is loaded. */
uint64_t dfs_files_carry_long(struct files_codec *codec, uint64_t value, uint64_t most, const char *what);

/* A large mount has 20 million numbers, and most take one byte. */
static inline uint64_t dfs_files_carry(struct files_codec *codec, uint64_t value, uint64_t most, const char *what)
{
    if (codec->in.at != codec->in.end && *codec->in.at < 0x80 && *codec->in.at <= most)
        return *codec->in.at++;
    if (codec->out.at == codec->out.end || value >= 0x80)
        return dfs_files_carry_long(codec, value, most, what);
    *codec->out.at++ = (uint8_t)value;
    return value;
}

/* The length of a list. A loaded one is at most the number of remaining bytes. */
size_t dfs_files_carry_count(struct files_codec *codec, size_t count, size_t most, const char *what);
size_t dfs_files_carry_length(struct files_codec *codec, const struct dfs_list *list, size_t most, const char *what);

/* NULL is a value of both. The caller frees a loaded text, and gets no use of a loaded node. */
char *dfs_files_carry_text(struct files_codec *codec, char *text, size_t most_bytes, const char *what);
struct files_node *dfs_files_carry_node(struct files_codec *codec, struct files_node *node);

void dfs_files_carry_id(struct files_codec *codec, struct dfs_id *id);
void dfs_files_carry_users(struct files_codec *codec, struct files_users *users);

#endif
