/*
 * message.h - structs, names and layouts of all messages, made from schema.h, and the codec for them.
 *
 * PUT_OPEN has `struct dfs_m_put_open`; the part GRANT has `struct dfs_w_grant`. Texts point into the decoded frame and
 * lists into the caller's arena, so they are valid only as long as these are.
 */
#ifndef DFS_CORE_WIRE_MESSAGE_H
#define DFS_CORE_WIRE_MESSAGE_H

#include "core/base/arena.h"
#include "core/base/cursor.h"
#include "core/base/status.h"
#include "core/env/env.h"
#include "core/wire/reason.h"
#include "core/wire/schema.h"

/* A view of UTF-8 bytes, not terminated. */
struct dfs_text {
    const char *at;
    uint32_t count;
};

static inline struct dfs_text dfs_text_of(const char *terminated)
{
    return (struct dfs_text){.at = terminated, .count = (uint32_t)strlen(terminated)};
}

bool dfs_text_equal(struct dfs_text a, struct dfs_text b);

/* Whether it is valid UTF-8 without NUL, as every text in a message must be. */
bool dfs_text_is_utf8(struct dfs_text text);

/* Structs --------------------------------------------------------------------------------------------------------- */

#define DFS_S_NUM(S, name, type, width, min, max) type name;
#define DFS_S_ID(S, name) struct dfs_id name;
#define DFS_S_ADDR(S, name) struct dfs_addr name;
#define DFS_S_FIXED(S, name, count) uint8_t name[count];
#define DFS_S_TEXT(S, name, max) struct dfs_text name;
#define DFS_S_PART(S, name, part) struct dfs_w_##part name;
#define DFS_S_LIST(S, name, part, max) \
    struct dfs_w_##part *name; \
    uint32_t name##_count;
#define DFS_S_ALL \
    DFS_S_NUM, DFS_S_ID, DFS_S_ADDR, DFS_S_FIXED, DFS_S_FIXED, DFS_S_TEXT, DFS_S_TEXT, DFS_S_PART, DFS_S_LIST

#define DFS_EXPAND(macro, ...) macro(__VA_ARGS__)

#define X(NAME, name) \
    struct dfs_w_##name { \
        DFS_EXPAND(DFS_FIELDS_##NAME, 0, DFS_S_ALL) \
    };
DFS_PART_MAP(X)
#undef X

#define DFS_S_ONE(NAME, name) \
    struct dfs_m_##name { \
        DFS_EXPAND(DFS_FIELDS_M_##NAME, 0, DFS_S_ALL) \
    };
#define DFS_S_BOTH(NAME, name) /* its EXTENDED row declares the struct */
#define X(number, NAME, name, encodings, ...) DFS_S_##encodings(NAME, name)
DFS_MESSAGE_MAP(X)
#undef X

#define DFS_S_SUBSET
#define DFS_S_VERSION uint16_t version;
#define X(type, TYPE, NAME, name, old_fields, description) \
    struct dfs_m_##name { \
        bool is_extended; /* must be first */ \
        DFS_S_##old_fields DFS_EXPAND(DFS_FIELDS_M_##TYPE, 0, DFS_S_ALL) \
    };
DFS_EXTENDED_MAP(X)
#undef X

enum dfs_message_number {
#define X(number, NAME, ...) DFS_MSG_##NAME = (number),
    DFS_MESSAGE_MAP(X)
#undef X
};

/* The type in a frame's header. It is the number of the message, except for an extended encoding. */
enum dfs_frame_type {
#define X(type, TYPE, ...) DFS_TYPE_##TYPE = (type),
    DFS_TYPE_MAP(X)
#undef X
        DFS_TYPE_END
};
#define DFS_MSG_NUMBER_MAX (DFS_TYPE_END - 1u)

/* Large enough, and aligned, for any message. */
union dfs_any_message {
#define X(number, NAME, name, ...) struct dfs_m_##name name;
    DFS_MESSAGE_MAP(X)
#undef X
};

/* Layouts ----------------------------------------------------------------------------------------------------------- */

enum dfs_field_kind {
    DFS_FIELD_NUM,
    DFS_FIELD_ID,
    DFS_FIELD_ADDR,
    DFS_FIELD_FIXED,
    DFS_FIELD_KEY,
    DFS_FIELD_TEXT,
    DFS_FIELD_SECRET,
    DFS_FIELD_PART,
    DFS_FIELD_LIST
};

struct dfs_layout;

/* Describes one field for the codec, the printers and the generators. core/wire/layout.h makes these. */
struct dfs_field {
    const char *name;
    union {
        uint64_t min;                  /* NUM */
        const struct dfs_layout *part; /* PART, LIST */
    };
    uint64_t max;          /* NUM: value; TEXT: bytes; LIST: entries */
    uint16_t width;        /* NUM: bytes on the wire; FIXED, KEY: bytes */
    uint16_t offset;       /* in the struct */
    uint16_t count_offset; /* LIST: of name_count */
    uint8_t kind;          /* enum dfs_field_kind */
};

/* FIRST and EXTENDED: the struct begins with `is_extended`, and has fields that the layout may lack. */
enum dfs_encoding { DFS_ENCODING_ONLY, DFS_ENCODING_FIRST, DFS_ENCODING_EXTENDED };

struct dfs_layout {
    const char *name;
    const struct dfs_field *fields;
    size_t count;
    size_t bytes; /* of the struct */
    size_t fixed; /* on the wire, without the characters of texts and the items of lists */
    bool open;    /* can grow: see core/wire/schema.h */
    enum dfs_encoding encoding;
};

/* By frame type. NULL for a type that does not exist. */
const struct dfs_layout *dfs_message_layout(uint32_t type);
const char *dfs_message_name(uint32_t type);  /* "PUT_OPEN", "PUT_OPEN_2"; "?" */
const char *dfs_message_words(uint32_t type); /* one sentence; NULL for a type that does not exist */
bool dfs_message_find(const char *name, uint32_t *ret_type);

/* The frame type with which `value`, the struct of message `number`, is sent. */
uint32_t dfs_message_type(uint32_t number, const void *value);
/* The message that a frame of this type carries. */
uint32_t dfs_message_number(uint32_t type);

/* Layouts of the parts: dfs_layout_grant, ... */
#define X(NAME, name) extern const struct dfs_layout dfs_layout_##name;
DFS_PART_MAP(X)
#undef X

/* Codec ------------------------------------------------------------------------------------------------------------- */

/* Writes `value`, a struct of `layout`. Asserts that all values are in range. Sets w->bad when there is too little
 * room. */
void dfs_encode(const struct dfs_layout *layout, const void *value, struct dfs_wr *w);

/* The number of bytes that dfs_encode would write. */
size_t dfs_encoded_bytes(const struct dfs_layout *layout, const void *value);

/*
 * Reads a struct of `layout` from exactly the bytes of `r`; lists go into `arena`. An open layout ignores bytes after
 * its last field, and reads zeros for fields that are not there.
 *
 * OK           every field is in range and no bytes are left.
 * BAD_REQUEST  too short, too long, out of range, or text with a NUL or broken UTF-8. The caller must not use
 * *ret_value, and closes the connection.
 * TOO_LARGE    the lists exceed the arena's limit. The caller closes the connection.
 */
enum dfs_status dfs_decode(const struct dfs_layout *layout, struct dfs_rd *r, struct dfs_arena *arena, void *ret_value);

/* Prints one line for people: PUT_OPEN{path="a/one" size_bytes=1000000}. It is cut at `room` and always terminated.
 * Secrets are printed as "***". Returns the length. */
size_t dfs_print(const struct dfs_layout *layout, const void *value, char *text, size_t room);

#endif
