/*
 * Two loops over field descriptors encode and decode all messages. So what a test proves for one message holds for all.
 */
#include "core/wire/message.h"

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/base/utf8.h"
#include "core/wire/field.h"
#include "core/wire/layout.h"

#include <stdio.h>

/* Larger than any field that an older sender may leave out. */
#define ABSENT_BYTES_MAX 256

/* Layouts --------------------------------------------------------------------------------------------------------- */

/* Parts come first, since messages point to them. */
#define X(NAME, name_) \
    DFS_LAYOUT_FIELDS(name_, struct dfs_w_##name_, DFS_FIELDS_##NAME) \
    const struct dfs_layout dfs_layout_##name_ = DFS_LAYOUT_OF(#NAME, name_, struct dfs_w_##name_, false);
DFS_PART_MAP(X)
#undef X

#define LAYOUT(type, TYPE, name_, encoding) \
    DFS_LAYOUT_FIELDS(TYPE, struct dfs_m_##name_, DFS_FIELDS_M_##TYPE) \
    static const struct dfs_layout layout_##TYPE = \
        DFS_LAYOUT_WITH(#TYPE, TYPE, struct dfs_m_##name_, (type) >= DFS_MSG_OPEN_FIRST, encoding);
#define ENCODING_ONE DFS_ENCODING_ONLY
#define ENCODING_BOTH DFS_ENCODING_FIRST
#define X(number, NAME, name, encodings, ...) LAYOUT(number, NAME, name, ENCODING_##encodings)
DFS_MESSAGE_MAP(X)
#undef X
#define X(type, TYPE, NAME, name, ...) LAYOUT(type, TYPE, name, DFS_ENCODING_EXTENDED)
DFS_EXTENDED_MAP(X)
#undef X

static const struct {
    const struct dfs_layout *layout;
    const char *description;
    uint32_t number;
} types[DFS_TYPE_END] = {
#define MESSAGE(number, NAME, name, encodings, description) [number] = {&layout_##NAME, description, number},
#define REQUEST(number, NAME, name, encodings, description, ...) MESSAGE(number, NAME, name, encodings, description)
#define EXTENDED(type, TYPE, NAME, name, old_fields, description) \
    [type] = {&layout_##TYPE, description, DFS_MSG_##NAME},
    DFS_MESSAGES(MESSAGE, MESSAGE, REQUEST, EXTENDED)};

static const uint16_t extended_types[DFS_MSG_OPEN_FIRST] = {
#define X(type, TYPE, NAME, ...) [DFS_MSG_##NAME] = (type),
    DFS_EXTENDED_MAP(X)
#undef X
};

const struct dfs_layout *dfs_message_layout(uint32_t type)
{
    return type < DFS_TYPE_END ? types[type].layout : NULL;
}

const char *dfs_message_name(uint32_t type)
{
    const struct dfs_layout *layout = dfs_message_layout(type);

    return layout == NULL ? "?" : layout->name;
}

const char *dfs_message_words(uint32_t type)
{
    return type < DFS_TYPE_END ? types[type].description : NULL;
}

bool dfs_message_find(const char *name, uint32_t *ret_type)
{
    for (uint32_t i = 0; i < DFS_TYPE_END; i++) {
        if (types[i].layout != NULL && strcmp(types[i].layout->name, name) == 0) {
            *ret_type = i;
            return true;
        }
    }
    return false;
}

uint32_t dfs_message_type(uint32_t number, const void *value)
{
    const bool has_two = number < DFS_MSG_OPEN_FIRST && extended_types[number] != 0;

    return has_two && *(const bool *)value ? extended_types[number] : number;
}

uint32_t dfs_message_number(uint32_t type)
{
    return dfs_message_layout(type) != NULL ? types[type].number : type;
}

static const char *const node_states[DFS_NODE_STATE_COUNT] = {
#define X(name) #name,
    DFS_NODE_STATE_MAP(X)
#undef X
};

const char *dfs_node_state_name(enum dfs_node_state state)
{
    return (unsigned)state < DFS_NODE_STATE_COUNT ? node_states[state] : "?";
}

bool dfs_text_equal(struct dfs_text a, struct dfs_text b)
{
    return a.count == b.count && (a.count == 0 || memcmp(a.at, b.at, a.count) == 0);
}

/* Numbers ----------------------------------------------------------------------------------------------------------- */

static void number_set(void *at, uint32_t width, uint64_t number)
{
    switch (width) {
    case 1:
        *(uint8_t *)at = (uint8_t)number;
        break;
    case 2:
        *(uint16_t *)at = (uint16_t)number;
        break;
    case 4:
        *(uint32_t *)at = (uint32_t)number;
        break;
    default:
        *(uint64_t *)at = number;
    }
}

/* Encode ------------------------------------------------------------------------------------------------------------ */

static void encode_list(const struct dfs_field *field, const uint8_t *base, struct dfs_wr *w)
{
    uint32_t count;
    const uint8_t *items = dfs_field_items(field, base, &count);

    DFS_ASSERT(count <= field->max);
    dfs_wr_be(w, count, 2);
    for (uint32_t i = 0; i < count; i++)
        dfs_encode(field->part, items + (size_t)i * field->part->bytes, w);
}

void dfs_encode(const struct dfs_layout *layout, const void *value, struct dfs_wr *w)
{
    const uint8_t *base = value;

    for (size_t i = 0; i < layout->count; i++) {
        const struct dfs_field *field = &layout->fields[i];
        const void *at = base + field->offset;

        switch ((enum dfs_field_kind)field->kind) {
        case DFS_FIELD_NUM:
            DFS_ASSERT(dfs_field_allows(field, dfs_field_number(field, base)));
            dfs_wr_be(w, dfs_field_number(field, base), field->width);
            break;
        case DFS_FIELD_ID:
        case DFS_FIELD_FIXED:
        case DFS_FIELD_KEY:
            dfs_wr_bytes(w, at, field->width);
            break;
        case DFS_FIELD_ADDR: {
            const struct dfs_addr *addr = at;

            dfs_wr_bytes(w, addr->ip, sizeof addr->ip);
            dfs_wr_be(w, addr->port, 2);
            break;
        }
        case DFS_FIELD_TEXT:
        case DFS_FIELD_SECRET: {
            const struct dfs_text *text = at;

            DFS_ASSERT(text->count <= field->max);
            dfs_wr_be(w, text->count, 2);
            dfs_wr_bytes(w, text->at, text->count);
            break;
        }
        case DFS_FIELD_PART:
            dfs_encode(field->part, at, w);
            break;
        case DFS_FIELD_LIST:
            encode_list(field, base, w);
            break;
        }
    }
}

/* The number of bytes for the characters of texts and the items of lists. */
static size_t varying_bytes(const struct dfs_layout *layout, const uint8_t *base)
{
    size_t bytes = 0;

    for (size_t i = 0; i < layout->count; i++) {
        const struct dfs_field *field = &layout->fields[i];
        const void *at = base + field->offset;

        if (dfs_field_is_text(field)) {
            bytes += ((const struct dfs_text *)at)->count;
        } else if (field->kind == DFS_FIELD_PART) {
            bytes += varying_bytes(field->part, at);
        } else if (field->kind == DFS_FIELD_LIST) {
            uint32_t count;
            const uint8_t *items = dfs_field_items(field, base, &count);

            for (uint32_t k = 0; k < count; k++)
                bytes += dfs_encoded_bytes(field->part, items + (size_t)k * field->part->bytes);
        }
    }
    return bytes;
}

size_t dfs_encoded_bytes(const struct dfs_layout *layout, const void *value)
{
    return layout->fixed + varying_bytes(layout, value);
}

/* Decode ------------------------------------------------------------------------------------------------------------ */

/* The length of a prefix without NUL and without bytes above 127, found a word at a time. */
static size_t ascii_prefix(const uint8_t *at, size_t count)
{
    size_t done = 0;

    for (uint64_t word; count - done >= sizeof word; done += sizeof word) {
        memcpy(&word, at + done, sizeof word);
        if (((word | (word - UINT64_C(0x0101010101010101))) & UINT64_C(0x8080808080808080)) != 0)
            break;
    }
    return done;
}

bool dfs_text_is_utf8(struct dfs_text text)
{
    const uint8_t *at = (const uint8_t *)text.at;
    const size_t count = text.count;

    for (size_t i = ascii_prefix(at, count); i < count;) {
        const size_t length = at[i] < 0x80 ? 1 : dfs_utf8_length(at + i, count - i);

        if (length == 0 || at[i] == 0)
            return false;
        i += length;
    }
    return true;
}

static enum dfs_status decode_fields(const struct dfs_layout *layout, struct dfs_rd *r, struct dfs_arena *arena,
                                     uint8_t *base);

static enum dfs_status decode_list(const struct dfs_field *field, struct dfs_rd *r, struct dfs_arena *arena,
                                   uint8_t *base)
{
    const struct dfs_layout *part = field->part;
    const uint32_t count = (uint32_t)dfs_rd_be(r, 2);
    uint8_t *items = NULL;

    /* Refuses a count that the bytes left cannot hold, before it takes memory for the items. */
    if (r->bad || count > field->max || count * part->fixed > dfs_rd_left(r))
        return DFS_BAD_REQUEST;
    if (count > 0) {
        items = dfs_arena_take_raw(arena, count, part->bytes);
        if (items == NULL)
            return DFS_TOO_LARGE;
    }
    for (uint32_t i = 0; i < count; i++) {
        const enum dfs_status status = decode_fields(part, r, arena, items + (size_t)i * part->bytes);

        if (status != DFS_OK)
            return status;
    }
    memcpy(base + field->offset, &items, sizeof items);
    memcpy(base + field->count_offset, &count, sizeof count);
    return DFS_OK;
}

static enum dfs_status decode_field(const struct dfs_field *field, struct dfs_rd *r, struct dfs_arena *arena,
                                    uint8_t *base)
{
    void *to = base + field->offset;

    switch ((enum dfs_field_kind)field->kind) {
    case DFS_FIELD_NUM: {
        const uint64_t number = dfs_rd_be(r, field->width);

        number_set(to, field->width, number);
        return r->bad || !dfs_field_allows(field, number) ? DFS_BAD_REQUEST : DFS_OK;
    }
    case DFS_FIELD_ID:
    case DFS_FIELD_FIXED:
    case DFS_FIELD_KEY: {
        const uint8_t *bytes = dfs_rd_bytes(r, field->width);

        if (bytes == NULL)
            return DFS_BAD_REQUEST;
        memcpy(to, bytes, field->width);
        return DFS_OK;
    }
    case DFS_FIELD_ADDR: {
        struct dfs_addr *addr = to;
        const uint8_t *ip = dfs_rd_bytes(r, sizeof addr->ip);

        if (!r->bad)
            memcpy(addr->ip, ip, sizeof addr->ip);
        addr->port = (uint16_t)dfs_rd_be(r, 2);
        return r->bad ? DFS_BAD_REQUEST : DFS_OK;
    }
    case DFS_FIELD_TEXT:
    case DFS_FIELD_SECRET: {
        struct dfs_text *text = to;

        text->count = (uint32_t)dfs_rd_be(r, 2);
        text->at = (const char *)dfs_rd_bytes(r, text->count);
        return r->bad || text->count > field->max || !dfs_text_is_utf8(*text) ? DFS_BAD_REQUEST : DFS_OK;
    }
    case DFS_FIELD_PART:
        return decode_fields(field->part, r, arena, to);
    case DFS_FIELD_LIST:
        return decode_list(field, r, arena, base);
    }
    dfs_unreachable("unknown message field type");
}

static enum dfs_status decode_fields(const struct dfs_layout *layout, struct dfs_rd *r, struct dfs_arena *arena,
                                     uint8_t *base)
{
    for (size_t i = 0; i < layout->count; i++) {
        const enum dfs_status status = decode_field(&layout->fields[i], r, arena, base);

        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

enum dfs_status dfs_decode(const struct dfs_layout *layout, struct dfs_rd *r, struct dfs_arena *arena, void *ret_value)
{
    static const uint8_t zeros[ABSENT_BYTES_MAX];

    if (r->bad)
        return DFS_BAD_REQUEST;
    if (layout->encoding != DFS_ENCODING_ONLY) {
        memset(ret_value, 0, layout->bytes);
        *(bool *)ret_value = layout->encoding == DFS_ENCODING_EXTENDED;
    }
    for (size_t i = 0; i < layout->count; i++) {
        const bool is_absent = layout->open && dfs_rd_left(r) == 0;
        struct dfs_rd absent = dfs_rd_make(zeros, sizeof zeros);
        const enum dfs_status status = decode_field(&layout->fields[i], is_absent ? &absent : r, arena, ret_value);

        if (status != DFS_OK)
            return status;
    }
    if (layout->open)
        r->at = r->end;
    return dfs_rd_done(r) ? DFS_OK : DFS_BAD_REQUEST;
}

/* Print ------------------------------------------------------------------------------------------------------------- */

struct printer {
    char *text;
    size_t room;
    size_t count;
};

static void print_bytes(struct printer *p, const char *bytes, size_t count)
{
    for (size_t i = 0; i < count && p->count + 1 < p->room; i++)
        p->text[p->count++] = bytes[i];
}

static void print_text(struct printer *p, const char *text)
{
    print_bytes(p, text, strlen(text));
}

static void print_hex(struct printer *p, const uint8_t *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char pair[2];

        dfs_hex_print_byte(bytes[i], pair);
        print_bytes(p, pair, sizeof pair);
    }
}

/* Escapes line ends and quotes: a key in PEM has line ends, and a peer may send any text. */
static void print_quoted(struct printer *p, const struct dfs_text *text)
{
    print_text(p, "\"");
    for (uint32_t i = 0; i < text->count && p->count + 1 < p->room; i++) {
        const uint8_t byte = (uint8_t)text->at[i];

        if (byte == '\n') {
            print_text(p, "\\n");
        } else if (byte < 0x20 || byte == 0x7F) {
            print_text(p, "\\x");
            print_hex(p, &byte, 1);
        } else {
            if (byte == '"' || byte == '\\')
                print_text(p, "\\");
            print_bytes(p, &text->at[i], 1);
        }
    }
    print_text(p, "\"");
}

static void print_addr(struct printer *p, const struct dfs_addr *addr)
{
    static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
    char text[64];

    if (memcmp(addr->ip, mapped, sizeof mapped) == 0) {
        (void)snprintf(text, sizeof text, "%u.%u.%u.%u:%u", addr->ip[12], addr->ip[13], addr->ip[14], addr->ip[15],
                       addr->port);
        print_text(p, text);
        return;
    }
    print_text(p, "[");
    for (size_t i = 0; i < 16; i += 2) {
        (void)snprintf(text, sizeof text, "%s%x", i == 0 ? "" : ":", (unsigned)(addr->ip[i] << 8 | addr->ip[i + 1]));
        print_text(p, text);
    }
    (void)snprintf(text, sizeof text, "]:%u", addr->port);
    print_text(p, text);
}

static void print_fields(struct printer *p, const struct dfs_layout *layout, const uint8_t *base);

static void print_field(struct printer *p, const struct dfs_field *field, const uint8_t *base)
{
    const uint8_t *at = base + field->offset;
    char number[24];

    print_text(p, field->name);
    print_text(p, "=");
    switch ((enum dfs_field_kind)field->kind) {
    case DFS_FIELD_NUM:
        (void)snprintf(number, sizeof number, "%llu", (unsigned long long)dfs_field_number(field, base));
        print_text(p, number);
        break;
    case DFS_FIELD_ID: {
        char text[DFS_ID_TEXT_BYTES];

        dfs_id_print((const void *)at, text);
        print_text(p, text);
        break;
    }
    case DFS_FIELD_FIXED:
        print_hex(p, at, field->width);
        break;
    case DFS_FIELD_ADDR:
        print_addr(p, (const void *)at);
        break;
    case DFS_FIELD_KEY:
    case DFS_FIELD_SECRET:
        print_text(p, "***");
        break;
    case DFS_FIELD_TEXT: {
        const struct dfs_text *text = (const void *)at;

        print_quoted(p, text);
        break;
    }
    case DFS_FIELD_PART:
        print_fields(p, field->part, at);
        break;
    case DFS_FIELD_LIST: {
        uint32_t count;
        const uint8_t *items = dfs_field_items(field, base, &count);

        print_text(p, "[");
        for (uint32_t i = 0; i < count && p->count + 1 < p->room; i++) {
            if (i > 0)
                print_text(p, " ");
            print_fields(p, field->part, items + (size_t)i * field->part->bytes);
        }
        print_text(p, "]");
        break;
    }
    }
}

static void print_fields(struct printer *p, const struct dfs_layout *layout, const uint8_t *base)
{
    print_text(p, "{");
    for (size_t i = 0; i < layout->count; i++) {
        if (i > 0)
            print_text(p, " ");
        print_field(p, &layout->fields[i], base);
    }
    print_text(p, "}");
}

size_t dfs_print(const struct dfs_layout *layout, const void *value, char *text, size_t room)
{
    struct printer p = {.text = text, .room = room, .count = 0};

    DFS_ASSERT(room > 0);
    print_text(&p, layout->name);
    print_fields(&p, layout, value);
    text[p.count] = '\0';
    return p.count;
}
