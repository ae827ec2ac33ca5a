/*
 * record.h - a struct for each row of schema.def, and its conversion from and to JSON.
 *
 *     struct control_NAME control_read_NAME(json_t *take_json);
 *     struct control_NAME control_load_NAME(const char *directory, const char *file);
 *     json_t *control_write_NAME(const struct control_NAME *record);
 *
 * Reading ignores unknown keys. A missing value is "", 0, false or empty. So is one of the wrong type, which also sets
 * `is_malformed`. The texts point into `source`, which is nullptr if there was no JSON. Writing omits empty texts and
 * zero IDs, and the entries of a map whose key is nullptr.
 */
#ifndef DFS_APPS_COMMON_CONTROL_RECORD_H
#define DFS_APPS_COMMON_CONTROL_RECORD_H

#include "apps/common/control/local.h"
#include "apps/common/owned.h"

/* The type of a record that was read, or whose lists were filled by CONTROL_ADD. It must be initialized. */
#define CONTROL_SCOPED(name) [[gnu::cleanup(control_close_##name)]] struct control_##name

/* Appends to a list or a map of such a record. Texts are not copied. */
#define CONTROL_ADD(list, ...) \
    ((list).at = dfs_grow_array((list).at, (list).count, sizeof *(list).at), (list).at[(list).count++] = __VA_ARGS__)

struct control_optional {
    bool is_set;
    uint64_t value;
};

/* X(name, type): the types of a field, apart from records. An optional text is nullptr if it is missing. A presence
 * tells whether the key has a value of any type, and is not written. */
#define CONTROL_TYPES(X) \
    X(flag, bool) \
    X(presence, bool) \
    X(number, uint64_t) \
    X(optional_number, struct control_optional) \
    X(text, const char *) \
    X(optional_text, const char *) \
    X(id, struct dfs_id) \
    X(hosts, struct control_hosts)

/* control_NAME_at returns the value with this key, or nullptr. */
#define CONTROL_DECLARE(name, type) \
    typedef type control_##name##_field; \
    struct control_##name##_list { \
        control_##name##_field *at; \
        size_t count; \
    }; \
    struct control_##name##_entry { \
        const char *key; \
        control_##name##_field value; \
    }; \
    struct control_##name##_map { \
        struct control_##name##_entry *at; \
        size_t count; \
    }; \
    static inline control_##name##_field *control_##name##_at(const struct control_##name##_map *map, const char *key) \
    { \
        for (size_t i = 0; i < map->count; i++) \
            if (map->at[i].key != nullptr && strcmp(map->at[i].key, key) == 0) \
                return &map->at[i].value; \
        return nullptr; \
    }
CONTROL_TYPES(CONTROL_DECLARE)

#define NOTHING
#define FIELD(type, name) control_##type##_field name;
#define FIELD_AS(type, name, key) FIELD(type, name)
#define LIST(type, name) struct control_##type##_list name;
#define MAP(type, name) struct control_##type##_map name;
#define ENTRIES(type, name) MAP(type, name)
#define REQUEST(name, senders, request, reply) RECORD(name##_request, request) RECORD(name##_reply, reply)
#define RECORD(name, ...) \
    struct control_##name { \
        json_t *source; \
        bool is_malformed; \
        __VA_ARGS__ \
    }; \
    CONTROL_DECLARE(name, struct control_##name) \
    struct control_##name control_read_##name(json_t *take_json); \
    json_t *control_write_##name(const struct control_##name *record); \
    void control_close_##name(struct control_##name *record); \
    static inline struct control_##name control_load_##name(const char *directory, const char *file) \
    { \
        return control_read_##name(control_read_json(directory, file)); \
    }
#include "apps/common/control/schema.def"
#undef NOTHING
#undef FIELD
#undef FIELD_AS
#undef LIST
#undef MAP
#undef ENTRIES

#endif
