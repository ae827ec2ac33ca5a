/* Converts between structs and FIELD=VALUE, by their layouts. */
#include "core/conf/text.h"
#include "core/wire/field.h"
#include "sim/script/script_internal.h"

#include <stdlib.h>

static void set_number(const struct dfs_field *field, void *at, uint64_t number)
{
    if (field->width == 1)
        *(uint8_t *)at = (uint8_t)number;
    else if (field->width == 2)
        *(uint16_t *)at = (uint16_t)number;
    else if (field->width == 4)
        *(uint32_t *)at = (uint32_t)number;
    else
        *(uint64_t *)at = number;
}

/* A number fills an ID or a key with that byte. */
static void set_value(struct sim_script *script, const struct dfs_field *field, void *at, const char *text)
{
    const struct sim_host *host = sim_world_host(script->run->world, text);

    if (field->kind == DFS_FIELD_NUM)
        set_number(field, at, script_number(script, text));
    else if (dfs_field_is_text(field))
        *(struct dfs_text *)at = dfs_text_of(text);
    else if (field->kind == SCRIPT_FIELD_STRING)
        *(const char **)at = text;
    else if (field->kind == SCRIPT_FIELD_CHARS)
        (void)snprintf(at, field->width, "%s", text);
    else if (field->kind == DFS_FIELD_ADDR && host != NULL)
        *(struct dfs_addr *)at = *sim_host_addr(host);
    else if (field->kind == DFS_FIELD_ID && host != NULL)
        *(struct dfs_id *)at = sim_host_peer(host)->node;
    else if (field->kind != DFS_FIELD_ID || !dfs_id_parse(text, at))
        memset(at, (int)script_number(script, text), field->width);
}

/* Extends the list if necessary. */
static uint8_t *item_at(struct sim_script *script, const struct dfs_field *field, uint8_t *base, uint32_t index)
{
    uint32_t count;
    const uint8_t *before = dfs_field_items(field, base, &count);
    const uint32_t wanted = index < count ? count : index + 1;
    uint8_t *items = script_alloc(script, wanted * field->part->bytes);

    if (count > 0)
        memcpy(items, before, count * field->part->bytes);
    memcpy(base + field->offset, &items, sizeof items);
    memcpy(base + field->count_offset, &wanted, sizeof wanted);
    return items + index * field->part->bytes;
}

/* hosts=meta,meta2: control hosts for these metadata servers, the primary first. */
static void set_hosts(struct sim_script *script, const struct dfs_field *field, uint8_t *base, const char *names)
{
    for (uint32_t i = 0; *names != '\0' && i < field->max; i++) {
        const size_t count = strcspn(names, ",");
        const struct sim_host *meta = script_host(script, script_copy(script, names, count));

        if (meta == NULL)
            return;
        const struct dfs_w_host host = {.name = dfs_text_of(sim_host_name(meta)),
                                        .flags = i == 0 ? DFS_HOST_PRIMARY : 0,
                                        .meta_node = sim_host_peer(meta)->node,
                                        .meta = *sim_host_addr(meta),
                                        .auth = *sim_host_addr(script->run->cluster->auth.host)};

        memcpy(item_at(script, field, base, i), &host, sizeof host);
        names += count + (names[count] == ',');
    }
}

static bool assign_saved(struct sim_script *script, const struct dfs_layout *layout, uint8_t *base, const char *name);

static bool assign(struct sim_script *script, const struct dfs_layout *layout, uint8_t *base, const char *word)
{
    for (const struct dfs_field *field = layout->fields; field < layout->fields + layout->count; field++) {
        if (strncmp(word, field->name, strlen(field->name)) != 0)
            continue;
        const char *rest = word + strlen(field->name);
        char *end;

        if (field->kind == DFS_FIELD_PART && strncmp(rest, "=@", 2) == 0)
            return assign_saved(script, field->part, base + field->offset, rest + 2);
        if (field->kind == DFS_FIELD_PART) {
            /* The fields of a part without a name belong to its parent. */
            if ((rest == word || *rest == '.') &&
                assign(script, field->part, base + field->offset, rest + (rest != word)))
                return true;
        } else if (field->kind == SCRIPT_FIELD_POINTER) {
            void **part = (void *)(base + field->offset);

            *part = *part != NULL ? *part : script_alloc(script, field->part->bytes);
            return *rest == '.' && assign(script, field->part, *part, rest + 1);
        } else if (field->kind == DFS_FIELD_LIST && *rest == '.') {
            const unsigned long index = strtoul(rest + 1, &end, 10);

            return *end == '.' && index < field->max &&
                   assign(script, field->part, item_at(script, field, base, (uint32_t)index), end + 1);
        } else if (field->part == &dfs_layout_host && *rest == '=') {
            set_hosts(script, field, base, rest + 1);
            return true;
        } else if (field->kind != DFS_FIELD_LIST && *rest == '=') {
            set_value(script, field, base + field->offset, rest + 1);
            return true;
        }
    }
    return false;
}

static bool assign_saved(struct sim_script *script, const struct dfs_layout *layout, uint8_t *base, const char *name)
{
    char key[SCRIPT_KEY_BYTES];
    bool found = false;

    for (const struct dfs_field *field = layout->fields; field < layout->fields + layout->count; field++) {
        (void)snprintf(key, sizeof key, "%s.%s", name, field->name);
        const char *text = json_string_value(json_object_get(script->saved, key));

        if (text != NULL && field->kind != DFS_FIELD_LIST) {
            set_value(script, field, base + field->offset, script_copy(script, text, strlen(text)));
            found = true;
        }
    }
    return found;
}

void script_fields_set(struct sim_script *script, const struct dfs_layout *layout, void *value,
                       const struct script_words *words)
{
    for (size_t i = 0; i < words->count; i++) {
        const char *word = words->at[i];

        if (word[0] == '@' ? !assign_saved(script, layout, value, word + 1)
                           : strncmp(word, "data=", 5) != 0 && strncmp(word, "fails=", 6) != 0 &&
                                 strncmp(word, "acl=", 4) != 0 && !assign(script, layout, value, word))
            script_fail(script, "unknown field in \"%s\"", word);
    }
}

static json_t *id_text(const struct sim_world *world, const struct dfs_id *id)
{
    char text[DFS_ID_TEXT_BYTES];

    if (dfs_id_is_zero(id))
        return json_string("0");
    for (size_t i = 0; i < sim_world_host_count(world); i++) {
        if (dfs_id_equal(id, &sim_host_peer(sim_world_host_get(world, i))->node))
            return json_string(sim_host_name(sim_world_host_get(world, i)));
    }
    dfs_id_print(id, text);
    return json_string(text);
}

static json_t *value_text(const struct sim_world *world, const struct dfs_field *field, const uint8_t *base)
{
    const void *at = base + field->offset;
    const struct dfs_text *text = at;

    if (field->kind == DFS_FIELD_NUM && strcmp(field->name, "status") == 0)
        return json_string(dfs_status_name((enum dfs_status)dfs_field_number(field, base)));
    if (field->kind == DFS_FIELD_NUM && strcmp(field->name, "state") == 0)
        return json_string(dfs_node_state_name((enum dfs_node_state)dfs_field_number(field, base)));
    if (field->kind == DFS_FIELD_NUM)
        return json_sprintf("%llu", (unsigned long long)dfs_field_number(field, base));
    if (dfs_field_is_text(field) && text->count > 0)
        return json_stringn_nocheck(text->at, text->count);
    if (field->kind == SCRIPT_FIELD_STRING && *(const char *const *)at != NULL)
        return json_string_nocheck(*(const char *const *)at);
    if (field->kind == DFS_FIELD_ADDR && sim_world_host_at(world, at) != NULL)
        return json_string(sim_host_name(sim_world_host_at(world, at)));
    return field->kind == DFS_FIELD_ID ? id_text(world, at) : json_string("");
}

static void get_list(struct sim_script *script, const struct dfs_field *field, const uint8_t *base, const char *key,
                     json_t *result)
{
    char prefix[2 * SCRIPT_KEY_BYTES];
    struct dfs_conf_text labels = {0};
    uint32_t count;
    const uint8_t *item = dfs_field_items(field, base, &count);

    for (uint32_t i = 0; i < count; i++, item += field->part->bytes) {
        json_t *label = value_text(script->run->world, field->part->fields, item);

        dfs_conf_text_add(&labels, "%s%s", i > 0 ? "," : "", json_string_value(label));
        (void)snprintf(prefix, sizeof prefix, "%s.%s.", key, json_string_value(label));
        if (field->part->fields->kind != DFS_FIELD_NUM)
            script_fields_get(script, field->part, item, prefix, result);
        (void)snprintf(prefix, sizeof prefix, "%s.%u.", key, i);
        script_fields_get(script, field->part, item, prefix, result);
        json_decref(label);
    }
    script_put(result, key, labels.bytes);
    (void)snprintf(prefix, sizeof prefix, "%s.#", key);
    script_put_number(result, prefix, count);
    dfs_conf_text_close(&labels);
}

void script_fields_get(struct sim_script *script, const struct dfs_layout *layout, const void *value,
                       const char *prefix, json_t *result)
{
    char key[SCRIPT_KEY_BYTES];

    for (const struct dfs_field *field = layout->fields; field < layout->fields + layout->count; field++) {
        const bool is_part = field->kind == DFS_FIELD_PART;

        (void)snprintf(key, sizeof key, "%.200s%s%s", prefix, field->name,
                       is_part && field->name[0] != '\0' ? "." : "");
        if (is_part)
            script_fields_get(script, field->part, (const uint8_t *)value + field->offset, key, result);
        else if (field->kind == DFS_FIELD_LIST)
            get_list(script, field, value, key, result);
        else
            (void)json_object_set_new_nocheck(result, key, value_text(script->run->world, field, value));
    }
}
