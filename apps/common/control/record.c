#include "apps/common/control/record.h"

#include "apps/common/setup/making.h"

enum shape : uint8_t { SHAPE_END, SHAPE_ONE, SHAPE_LIST, SHAPE_MAP };

struct member {
    enum shape shape;
    const char *key; /* nullptr: the record's own object */
    const struct type *type;
    size_t offset;
};

struct type {
    size_t bytes;
    size_t entry_bytes;
    /* `json` is nullptr if the key is missing. Returns false if it has the wrong type. */
    bool (*read)(json_t *json, void *value);
    json_t *(*write)(const void *value);
    void (*close)(void *value); /* only of a record */
};

/* What all lists and maps have in common. */
struct items {
    char *at;
    size_t count;
};

/* In the entry of a map, the value follows the key. */
static constexpr size_t VALUE_OFFSET = sizeof(const char *);

/* Values ----------------------------------------------------------------------------------------------------------- */

static bool read_flag(json_t *json, void *value)
{
    *(bool *)value = json_is_true(json);
    return json == nullptr || json_is_boolean(json);
}

static json_t *write_flag(const void *value)
{
    return json_boolean(*(const bool *)value);
}

static bool read_presence(json_t *json, void *value)
{
    *(bool *)value = json != nullptr;
    return true;
}

static json_t *write_presence(const void *)
{
    return nullptr;
}

static bool read_number(json_t *json, void *value)
{
    *(uint64_t *)value = (uint64_t)json_integer_value(json);
    return json == nullptr || json_is_integer(json);
}

static json_t *write_number(const void *value)
{
    return json_integer((json_int_t)(*(const uint64_t *)value));
}

static bool read_optional_number(json_t *json, void *value)
{
    struct control_optional *number = value;

    number->is_set = json != nullptr;
    return read_number(json, &number->value);
}

static json_t *write_optional_number(const void *value)
{
    const struct control_optional *number = value;

    if (!number->is_set)
        return nullptr;
    return write_number(&number->value);
}

static bool read_optional_text(json_t *json, void *value)
{
    *(const char **)value = json_string_value(json);
    return json == nullptr || json_is_string(json);
}

static json_t *write_optional_text(const void *value)
{
    return json_string(*(const char *const *)value);
}

static bool read_text(json_t *json, void *value)
{
    if (json_is_string(json))
        return read_optional_text(json, value);
    *(const char **)value = "";
    return json == nullptr;
}

/* A path for a message need not be UTF-8. */
static json_t *write_text(const void *value)
{
    const char *text = *(const char *const *)value;

    if (text == nullptr || text[0] == '\0')
        return nullptr;
    json_t *json = json_string(text);

    if (json == nullptr)
        return json_string(dfs_quote_text(text).text);
    return json;
}

static bool read_id(json_t *json, void *value)
{
    const char *text;

    return read_text(json, &text) && (text[0] == '\0' || dfs_id_parse(text, value));
}

static json_t *write_id(const void *value)
{
    if (dfs_id_is_zero(value))
        return nullptr;
    return making_id_json(value);
}

static bool read_hosts(json_t *json, void *value)
{
    return json == nullptr || control_hosts_from_json(json, value);
}

static json_t *write_hosts(const void *value)
{
    return control_hosts_to_json(value);
}

/* Members ---------------------------------------------------------------------------------------------------------- */

static size_t stride_of(const struct member *member)
{
    if (member->shape == SHAPE_MAP)
        return member->type->entry_bytes;
    return member->type->bytes;
}

static struct items items_of(const struct member *member, const void *record)
{
    struct items items;

    memcpy(&items, (const char *)record + member->offset, sizeof items);
    return items;
}

static char *add_item(struct items *items, size_t stride)
{
    items->at = dfs_grow_array(items->at, items->count, stride);
    return memset(items->at + items->count++ * stride, 0, stride);
}

static bool read_items(const struct member *member, json_t *json, void *field)
{
    const json_type wanted = member->shape == SHAPE_MAP ? JSON_OBJECT : JSON_ARRAY;
    struct items items = {};
    bool is_sound = true;
    const char *key;
    json_t *item;

    if (json == nullptr || json_typeof(json) != wanted)
        return json == nullptr;
    for (size_t i = 0; i < json_array_size(json); i++)
        is_sound &= member->type->read(json_array_get(json, i), add_item(&items, stride_of(member)));
    json_object_foreach(json, key, item)
    {
        char *entry = add_item(&items, stride_of(member));

        memcpy(entry, &key, sizeof key);
        is_sound &= member->type->read(item, entry + VALUE_OFFSET);
    }
    memcpy(field, &items, sizeof items);
    return is_sound;
}

static bool read_members(const struct member *member, json_t *object, void *record)
{
    bool is_sound = object == nullptr || json_is_object(object);

    for (; member->shape != SHAPE_END; member++) {
        json_t *json = object;

        if (member->key != nullptr)
            json = json_object_get(object, member->key);
        if (member->shape == SHAPE_ONE)
            is_sound &= member->type->read(json, (char *)record + member->offset);
        else
            is_sound &= read_items(member, json, (char *)record + member->offset);
    }
    return is_sound;
}

static json_t *write_member(const struct member *member, const void *record)
{
    if (member->shape == SHAPE_ONE)
        return member->type->write((const char *)record + member->offset);
    const struct items items = items_of(member, record);
    json_t *json = member->shape == SHAPE_MAP ? json_object() : json_array();

    for (size_t i = 0; i < items.count; i++) {
        const char *item = items.at + i * stride_of(member);
        const char *key;

        if (member->shape == SHAPE_LIST) {
            (void)json_array_append_new(json, member->type->write(item));
            continue;
        }
        memcpy(&key, item, sizeof key);
        (void)json_object_set_new(json, key, member->type->write(item + VALUE_OFFSET));
    }
    return json;
}

/* jansson skips a value that is nullptr. */
static json_t *write_members(const struct member *member, const void *record)
{
    json_t *object = json_object();

    for (; member->shape != SHAPE_END; member++) {
        if (member->key == nullptr)
            (void)json_object_update_new(object, write_member(member, record));
        else
            (void)json_object_set_new(object, member->key, write_member(member, record));
    }
    return object;
}

static void close_members(const struct member *member, void *record)
{
    for (; member->shape != SHAPE_END; member++) {
        if (member->shape == SHAPE_ONE) {
            if (member->type->close != nullptr)
                member->type->close((char *)record + member->offset);
            continue;
        }
        const struct items items = items_of(member, record);
        const size_t skipped = VALUE_OFFSET * (member->shape == SHAPE_MAP);

        for (size_t i = 0; i < items.count && member->type->close != nullptr; i++)
            member->type->close(items.at + i * stride_of(member) + skipped);
        dfs_free(items.at);
    }
}

/* The schema ------------------------------------------------------------------------------------------------------- */

#define TYPE(name, closer) \
    static_assert(offsetof(struct control_##name##_entry, value) == VALUE_OFFSET); \
    [[maybe_unused]] static const struct type type_##name = { \
        sizeof(control_##name##_field), sizeof(struct control_##name##_entry), read_##name, write_##name, closer};
#define PLAIN_TYPE(name, type) TYPE(name, nullptr)
CONTROL_TYPES(PLAIN_TYPE)

#define NOTHING
#define FIELD_AS(type, name, key) {SHAPE_ONE, key, &type_##type, offsetof(owner, name)},
#define FIELD(type, name) FIELD_AS(type, name, #name)
#define LIST(type, name) {SHAPE_LIST, #name, &type_##type, offsetof(owner, name)},
#define MAP(type, name) {SHAPE_MAP, #name, &type_##type, offsetof(owner, name)},
#define ENTRIES(type, name) {SHAPE_MAP, nullptr, &type_##type, offsetof(owner, name)},
#define REQUEST(name, senders, request, reply) RECORD(name##_request, request) RECORD(name##_reply, reply)
#define RECORD(name, ...) \
    static const struct member *members_of_##name(void) \
    { \
        [[maybe_unused]] typedef struct control_##name owner; \
        static const struct member members[] = {__VA_ARGS__{}}; \
        return members; \
    } \
    struct control_##name control_read_##name(json_t *take_json) \
    { \
        struct control_##name record = {.source = take_json}; \
        record.is_malformed = !read_members(members_of_##name(), take_json, &record); \
        return record; \
    } \
    json_t *control_write_##name(const struct control_##name *record) \
    { \
        return write_members(members_of_##name(), record); \
    } \
    void control_close_##name(struct control_##name *record) \
    { \
        close_members(members_of_##name(), record); \
        json_decref(record->source); \
        *record = (struct control_##name){}; \
    } \
    static bool read_##name(json_t *json, void *value) \
    { \
        *(struct control_##name *)value = control_read_##name(json_incref(json)); \
        return !((struct control_##name *)value)->is_malformed; \
    } \
    static json_t *write_##name(const void *value) \
    { \
        return control_write_##name(value); \
    } \
    static void close_##name(void *value) \
    { \
        control_close_##name(value); \
    } \
    TYPE(name, close_##name)
#include "apps/common/control/schema.def"
