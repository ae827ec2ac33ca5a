#include "apps/cli/calls.h"

#include "core/base/assert.h"

#include <string.h>

/* Copies ----------------------------------------------------------------------------------------------------------- */

/* The same walk first measures a copy, while `bytes` is nullptr, and then makes it. */
struct room {
    uint8_t *bytes;
    size_t used;
};

/* Returns the offset of the copy, which is followed by at least one zero. */
static size_t place(struct room *room, const void *source, size_t count)
{
    const size_t at = room->used;

    if (room->bytes != nullptr && count > 0)
        memcpy(room->bytes + at, source, count);
    room->used += (count / alignof(max_align_t) + 1) * alignof(max_align_t);
    return at;
}

static void point(struct room *room, size_t pointer_at, size_t target_at)
{
    if (room->bytes == nullptr)
        return;
    const uint8_t *target = room->bytes + target_at;

    memcpy(room->bytes + pointer_at, &target, sizeof target);
}

/* Adds the texts and lists of `value`, whose struct has been copied to the offset `at`. */
static void place_contents(struct room *room, const struct dfs_layout *layout, const uint8_t *value, size_t at)
{
    for (const struct dfs_field *field = layout->fields; field < layout->fields + layout->count; field++) {
        const uint8_t *member = value + field->offset;

        if (field->kind == DFS_FIELD_PART) {
            place_contents(room, field->part, member, at + field->offset);
        } else if (field->kind == DFS_FIELD_TEXT || field->kind == DFS_FIELD_SECRET) {
            struct dfs_text text;

            memcpy(&text, member, sizeof text);
            point(room, at + field->offset + offsetof(struct dfs_text, at), place(room, text.at, text.count));
        } else if (field->kind == DFS_FIELD_LIST) {
            const size_t item_bytes = field->part->bytes;
            const uint8_t *items;
            uint32_t count;

            memcpy(&items, member, sizeof items);
            memcpy(&count, value + field->count_offset, sizeof count);
            const size_t items_at = place(room, items, count * item_bytes);

            point(room, at + field->offset, items_at);
            for (size_t i = 0; i < count; i++)
                place_contents(room, field->part, items + i * item_bytes, items_at + i * item_bytes);
        }
    }
}

void *cli_copy(const struct dfs_layout *layout, const void *value)
{
    struct room measured = {};

    place_contents(&measured, layout, value, place(&measured, value, layout->bytes));
    struct room room = {.bytes = dfs_alloc_zero(measured.used)};

    place_contents(&room, layout, value, place(&room, value, layout->bytes));
    DFS_ASSERT(room.used == measured.used);
    return room.bytes;
}

/* Calls ------------------------------------------------------------------------------------------------------------ */

struct awaited {
    uint32_t number;
    void *reply;
};

static void take_reply(void *ctx, const struct dfs_client_result *result)
{
    static const union dfs_any_message empty;
    struct awaited *awaited = ctx;
    /* The second encoding of a message has all its fields. */
    const bool is_extended = true;
    const struct dfs_layout *layout = dfs_message_layout(dfs_message_type(awaited->number, &is_extended));

    DFS_ASSERT(awaited->reply == nullptr);
    if (result->status == DFS_OK) /* a server may answer any request with a plain STATUS */
        awaited->reply = cli_copy(layout, result->number == awaited->number ? result->message : &empty);
}

enum dfs_status cli_call(struct cli_session *session, const char *what, enum dfs_client_command code,
                         const void *request, uint32_t reply_number, void *ret_reply)
{
    struct awaited awaited = {.number = reply_number};
    const enum dfs_status status = cli_session_do(session, what, code, request, take_reply, &awaited);

    if (status != DFS_OK || ret_reply == nullptr) {
        dfs_free(awaited.reply);
        return status;
    }
    DFS_ASSERT(awaited.reply != nullptr);
    dfs_free_owned(ret_reply);
    memcpy(ret_reply, &awaited.reply, sizeof awaited.reply);
    return DFS_OK;
}
