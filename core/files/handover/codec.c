#include "core/files/handover/codec.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"

void dfs_files_codec_reserve(struct files_codec *codec, size_t bytes)
{
    if ((size_t)(codec->out.end - codec->out.at) >= bytes)
        return;
    const size_t used = dfs_wr_count(&codec->out);
    const size_t room = 2 * (used + bytes);

    codec->out = dfs_wr_make(dfs_realloc_array(codec->out.begin, room, 1), room);
    codec->out.at += used;
}

void dfs_files_codec_link(struct files_codec *codec, struct files_node *node)
{
    codec->linked = dfs_grow_array(codec->linked, codec->linked_count, sizeof(struct files_node *));
    codec->linked[codec->linked_count++] = codec->loads ? dfs_files_node_use(node) : node;
}

static void save_number(struct files_codec *codec, uint64_t value)
{
    dfs_files_codec_reserve(codec, FILES_NUMBER_BYTES_MAX);
    uint8_t *at = codec->out.at;

    for (; value >= 0x80; value >>= 7)
        *at++ = (uint8_t)(value | 0x80);
    *at++ = (uint8_t)value;
    codec->out.at = at;
}

static bool load_number(struct dfs_rd *in, uint64_t *ret_value)
{
    const size_t most = dfs_min(dfs_rd_left(in), FILES_NUMBER_BYTES_MAX);
    uint64_t value = 0;

    for (size_t i = 0; i < most; i++) {
        const uint8_t byte = in->at[i];

        value |= (uint64_t)(byte & 0x7F) << 7 * i;
        if (byte < 0x80) {
            in->at += i + 1;
            *ret_value = value;
            return i + 1 < FILES_NUMBER_BYTES_MAX || byte <= 1;
        }
    }
    return false;
}

uint64_t dfs_files_carry_long(struct files_codec *codec, uint64_t value, uint64_t most, const char *what)
{
    if (!codec->loads)
        save_number(codec, value);
    else if (!dfs_files_codec_expect(codec, load_number(&codec->in, &value) && value <= most, what))
        return 0;
    return value;
}

size_t dfs_files_carry_count(struct files_codec *codec, size_t count, size_t most, const char *what)
{
    return dfs_files_carry(codec, count, dfs_min(most, dfs_rd_left(&codec->in)), what);
}

size_t dfs_files_carry_length(struct files_codec *codec, const struct dfs_list *list, size_t most, const char *what)
{
    size_t count = 0;

    dfs_list_each(at, list) count++;
    return dfs_files_carry_count(codec, count, most, what);
}

static void carry_bytes(struct files_codec *codec, void *bytes, size_t count, const char *what)
{
    if (!codec->loads) {
        dfs_files_codec_reserve(codec, count);
        dfs_wr_bytes(&codec->out, bytes, count);
    } else if (dfs_files_codec_expect(codec, count <= dfs_rd_left(&codec->in), what)) {
        memcpy(bytes, codec->in.at, count);
        codec->in.at += count;
    }
}

char *dfs_files_carry_text(struct files_codec *codec, char *text, size_t most_bytes, const char *what)
{
    const size_t room = dfs_files_carry(codec, text != NULL ? strlen(text) + 1 : 0, most_bytes + 1, what);

    if (room == 0)
        return NULL;
    if (codec->loads)
        text = memset(dfs_alloc(room), 0, room);
    DFS_ASSERT(text != NULL);
    carry_bytes(codec, text, room - 1, what);
    if (!codec->loads || dfs_files_codec_expect(codec, strlen(text) == room - 1, what))
        return text;
    dfs_free(text);
    return NULL;
}

struct files_node *dfs_files_carry_node(struct files_codec *codec, struct files_node *node)
{
    uint64_t number = node != NULL ? node->number : 0;

    CARRY(codec, number);
    if (!codec->loads)
        return node;
    node = dfs_files_node_find(&codec->files->nodes, number);
    return dfs_files_codec_expect(codec, node != NULL || number == 0, "reference to an inode") ? node : NULL;
}

void dfs_files_carry_id(struct files_codec *codec, struct dfs_id *id)
{
    carry_bytes(codec, id->bytes, sizeof id->bytes, "file ID");
}

/* Omitted from files_users:
 *   they count as unknown: pids may_map */
void dfs_files_carry_users(struct files_codec *codec, struct files_users *users)
{
    CARRY_UP_TO(codec, users->count, FILES_USERS_MAX + 1);
    for (uint32_t i = 0; i < users->count && i < FILES_USERS_MAX; i++)
        CARRY(codec, users->uids[i]);
}
