/* Reads objects of JSON by tables. */
#include "core/conf/keytable.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/conf/keytable_internal.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Refusals ------------------------------------------------------------------------------------------ */

enum dfs_status dfs_key_refuse(struct dfs_key_reader *reader, const struct dfs_json_node *node, const char *format, ...)
{
    struct dfs_why why;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why.text, sizeof(why.text), format, arguments);
    va_end(arguments);
    return dfs_json_refuse(reader->doc, node, reader->error, "%s", why.text);
}

bool dfs_key_keep(struct dfs_key_reader *reader)
{
    if (reader->mistakes == NULL)
        return false;
    dfs_conf_text_add(reader->mistakes, "%s%s", reader->mistakes_count > 0 ? "\n" : "", reader->error->text);
    if (reader->mistakes_count++ == 0) {
        reader->first_line = reader->error->line;
        reader->first_column = reader->error->column;
    }
    return true;
}

/* Whether to go on after something was read with `status`. Its refusals may have been kept already, by the parts of it. */
static bool goes_on(struct dfs_key_reader *reader, enum dfs_status status, size_t kept_before)
{
    return status == DFS_OK || (reader->mistakes != NULL && reader->mistakes_count > kept_before) ||
           dfs_key_keep(reader);
}

static enum dfs_status refuse_type(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                   const struct dfs_json_node *node)
{
    const char *drawn = "";
    if (json_is_object(node->value) && reader->draw == NULL && dfs_json_first(reader->doc, node) != NULL) {
        const char *key = dfs_json_first(reader->doc, node)->key;
        if (strcmp(key, "between") == 0 || strcmp(key, "one_of") == 0)
            drawn = "; random values are allowed only in scenarios";
    }
    return dfs_key_refuse(reader, node, "expected %s, found %s%s", dfs_key_wanted(row).text,
                          dfs_json_described(node->value).text, drawn);
}

/* A number, choice or flag from a JSON value that is not drawn. */
static enum dfs_status number_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                   const struct dfs_json_node *node, int64_t *ret_value)
{
    const json_t *value = node->value;
    struct dfs_why why;
    switch (row->type) {
    case DFS_KEY_DURATION:
    case DFS_KEY_SIZE:
    case DFS_KEY_RATE:
    case DFS_KEY_CHOICE:
        if (!json_is_string(value))
            return refuse_type(reader, row, node);
        if (dfs_key_number_from_text(row, json_string_value(value), ret_value, &why) != DFS_OK)
            return dfs_key_refuse(reader, node, "%s", why.text);
        break;
    case DFS_KEY_COUNT:
        if (!json_is_integer(value))
            return refuse_type(reader, row, node);
        *ret_value = json_integer_value(value);
        break;
    case DFS_KEY_SHARE:
    case DFS_KEY_DECIMAL: {
        if (!json_is_number(value))
            return refuse_type(reader, row, node);
        bool is_share = row->type == DFS_KEY_SHARE;
        double number = json_number_value(value);
        if (!(is_share ? dfs_share_from_number(number, ret_value) : dfs_decimal_from_number(number, ret_value)))
            return dfs_key_refuse(reader, node, "%s is too %s; it must be %s in steps of %s",
                                  dfs_json_described(value).text, number < 1 && number > -1 ? "small" : "large",
                                  dfs_key_range_text(row, reader->is_relaxed).text,
                                  is_share ? "0.000000001" : "0.000001");
        break;
    }
    case DFS_KEY_FLAG:
        if (!json_is_boolean(value))
            return refuse_type(reader, row, node);
        *ret_value = json_is_true(value) ? 1 : 0;
        break;
    case DFS_KEY_TEXT:
    case DFS_KEY_OBJECT:
    case DFS_KEY_LIST:
    case DFS_KEY_CUSTOM:
    case DFS_KEY_IGNORED:
        dfs_unreachable("unexpected configuration key type");
    }
    if (dfs_key_check_range(row, reader->is_relaxed, *ret_value, &why) != DFS_OK)
        return dfs_key_refuse(reader, node, "%s", why.text);
    return DFS_OK;
}

/* ---- Drawn values -------------------------------------------------------------------------------------- */

enum draw_kind { DRAW_NONE, DRAW_BETWEEN, DRAW_ONE_OF };

/* Is this a drawn value, where the row and the reader allow one? *ret_list is its list; refuses malformed
 * ones. */
static enum dfs_status draw_find(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, enum draw_kind *ret_kind,
                                 const struct dfs_json_node **ret_list)
{
    static const char *const keys[] = {"between", "one_of"};
    *ret_kind = DRAW_NONE;
    if (!json_is_object(node->value) || reader->draw == NULL || (row->flags & DFS_KEY_FIXED) != 0 ||
        row->type == DFS_KEY_IGNORED)
        return DFS_OK;
    const struct dfs_json_node *between = dfs_json_get(reader->doc, node, keys[0]);
    const struct dfs_json_node *one_of = dfs_json_get(reader->doc, node, keys[1]);
    const struct dfs_json_node *first = dfs_json_first(reader->doc, node);
    if (between == NULL && one_of == NULL) {
        if (!dfs_key_is_quantity(row) || first == NULL)
            return DFS_OK; /* an ordinary object, or an ordinary wrong type */
        return dfs_json_refuse_key(reader->doc, first, reader->error, "unknown key%s",
                                   dfs_words_suggest(first->key, keys, 2).text);
    }
    const struct dfs_json_node *list = between != NULL ? between : one_of;
    if (json_object_size(node->value) != 1)
        return dfs_json_refuse_key(reader->doc, list, reader->error,
                                   "an object that specifies a random value must have no keys other than \"%s\"",
                                   list->key);
    if (between != NULL && !dfs_key_is_quantity(row))
        return dfs_json_refuse_key(reader->doc, list, reader->error,
                                   "a %s cannot be chosen at random with \"between\"; list the choices with \"one_of\"",
                                   dfs_key_type_name(row->type));
    if (between != NULL && (!json_is_array(list->value) || json_array_size(list->value) != 2))
        return dfs_key_refuse(reader, list, "expected [LOW, HIGH], found %s%s", dfs_json_described(list->value).text,
                              json_is_array(list->value) ? " of a different length" : "");
    if (one_of != NULL && (!json_is_array(list->value) || json_array_size(list->value) == 0))
        return dfs_key_refuse(reader, list, "expected a list of at least one value, found %s",
                              json_is_array(list->value) ? "an empty list" : dfs_json_described(list->value).text);
    *ret_kind = between != NULL ? DRAW_BETWEEN : DRAW_ONE_OF;
    *ret_list = list;
    return DFS_OK;
}

static enum dfs_status between_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                    const struct dfs_json_node *list, int64_t *ret_low, int64_t *ret_high)
{
    const struct dfs_json_node *low = dfs_json_first(reader->doc, list);
    const struct dfs_json_node *high = dfs_json_next(reader->doc, low);
    enum dfs_status status = number_read(reader, row, low, ret_low);
    if (status == DFS_OK)
        status = number_read(reader, row, high, ret_high);
    if (status == DFS_OK && *ret_low > *ret_high)
        return dfs_key_refuse(reader, list, "expected [LOW, HIGH] with LOW <= HIGH, found [%s, %s]",
                              dfs_key_value_json(row, *ret_low).text, dfs_key_value_json(row, *ret_high).text);
    if (status == DFS_OK && (uint64_t)*ret_high - (uint64_t)*ret_low == UINT64_MAX)
        return dfs_key_refuse(reader, list, "the range of this random value is too wide");
    return status;
}

static uint64_t draw_below(struct dfs_key_reader *reader, const struct dfs_json_node *node, uint64_t count)
{
    uint64_t drawn = reader->draw(reader->draw_context, node->draw, count);
    DFS_ASSERT(drawn < count);
    return drawn;
}

static enum dfs_status spread_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                   const struct dfs_json_node *node, void *field)
{
    struct dfs_spread spread = {0};
    enum draw_kind kind = DRAW_NONE;
    const struct dfs_json_node *list = NULL;
    enum dfs_status status = draw_find(reader, row, node, &kind, &list);
    if (status != DFS_OK)
        return status;
    if (kind == DRAW_NONE) {
        status = number_read(reader, row, node, &spread.low);
        spread.high = spread.low;
    } else if (kind == DRAW_BETWEEN) {
        status = between_read(reader, row, list, &spread.low, &spread.high);
    } else {
        if (json_array_size(list->value) > DFS_SPREAD_VALUES_MAX)
            return dfs_key_refuse(reader, list, "the list has %zu values; the limit is %d",
                                  json_array_size(list->value), DFS_SPREAD_VALUES_MAX);
        const struct dfs_json_node *element = dfs_json_first(reader->doc, list);
        for (; element != NULL && status == DFS_OK; element = dfs_json_next(reader->doc, element)) {
            int64_t value = 0;
            status = number_read(reader, row, element, &value);
            spread.values[spread.count] = value;
            spread.low = spread.count == 0 || value < spread.low ? value : spread.low;
            spread.high = spread.count == 0 || value > spread.high ? value : spread.high;
            spread.count++;
        }
    }
    if (status == DFS_OK && field != NULL)
        memcpy(field, &spread, sizeof(spread));
    return status;
}

/* ---- Any value ----------------------------------------------------------------------------------------- */

static enum dfs_status value_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field);

/* A drawn duration has nanoseconds, which nobody wants to read. */
static void tell_drawn_number(const struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                              const struct dfs_json_node *node, int64_t value)
{
    const int64_t microsecond = 1000;
    if (reader->drawn == NULL)
        return;
    if (row->type == DFS_KEY_DURATION && value % microsecond != 0) {
        char text[40];
        (void)snprintf(text, sizeof(text), "\"%.3fms\"", (double)value / 1e6);
        reader->drawn(reader->draw_context, node, text);
        return;
    }
    reader->drawn(reader->draw_context, node, dfs_key_value_json(row, value).text);
}

void dfs_key_tell_drawn(const struct dfs_key_reader *reader, const struct dfs_json_node *node, const json_t *value)
{
    if (reader->drawn == NULL)
        return;
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
    reader->drawn(reader->draw_context, node, text != NULL ? text : "");
    free(text);
}

/*
 * Reads all elements and keeps the drawn one: a wrong element is refused whatever the seed. Elements that
 * have no plain field (objects, lists, custom) would leave traces when read, so of these only the drawn one
 * is.
 */
static enum dfs_status one_of_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                   const struct dfs_json_node *node, const struct dfs_json_node *list, void *field)
{
    bool is_plain = row->type <= DFS_KEY_TEXT;
    uint64_t drawn = draw_below(reader, node, json_array_size(list->value));
    const struct dfs_json_node *element = dfs_json_first(reader->doc, list);
    for (; element != NULL; element = dfs_json_next(reader->doc, element)) {
        bool is_drawn = element->index == drawn;
        if (is_drawn && !(is_plain && json_is_object(element->value))) /* else it is drawn in turn */
            dfs_key_tell_drawn(reader, node, element->value);
        if (!is_drawn && !is_plain)
            continue;
        enum dfs_status status = value_read(reader, row, element, is_drawn ? field : NULL);
        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

static enum dfs_status list_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                 const struct dfs_json_node *node, void *field)
{
    if (!json_is_array(node->value))
        return refuse_type(reader, row, node);
    int64_t min = 0;
    int64_t max = 0;
    size_t count = json_array_size(node->value);
    dfs_key_range(row, reader->is_relaxed, &min, &max);
    if ((int64_t)count < min || (int64_t)count > max)
        return dfs_key_refuse(reader, node, "the list has %zu elements; it must have %s", count,
                              dfs_key_range_text(row, reader->is_relaxed).text);
    const struct dfs_json_node *element = dfs_json_first(reader->doc, node);
    enum dfs_status worst = DFS_OK;
    for (; element != NULL; element = dfs_json_next(reader->doc, element)) {
        const size_t kept = reader->mistakes_count;
        void *base = row->grow(reader, field, element->index);
        if (base == NULL)
            return dfs_key_refuse(reader, element, "too many elements; the limit is %u", (unsigned)element->index);
        enum dfs_status status = dfs_key_read(reader, row->items, element, base);
        if (!goes_on(reader, status, kept))
            return status;
        worst = status != DFS_OK ? status : worst;
    }
    return worst;
}

/* `field` NULL only checks; plain types only. */
static enum dfs_status value_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                                  const struct dfs_json_node *node, void *field)
{
    if ((row->flags & DFS_KEY_SPREAD) != 0)
        return spread_read(reader, row, node, field);
    enum draw_kind kind = DRAW_NONE;
    const struct dfs_json_node *list = NULL;
    enum dfs_status status = draw_find(reader, row, node, &kind, &list);
    if (status != DFS_OK)
        return status;
    if (kind == DRAW_ONE_OF)
        return one_of_read(reader, row, node, list, field);

    switch (row->type) {
    case DFS_KEY_DURATION:
    case DFS_KEY_SIZE:
    case DFS_KEY_RATE:
    case DFS_KEY_COUNT:
    case DFS_KEY_SHARE:
    case DFS_KEY_DECIMAL:
    case DFS_KEY_FLAG:
    case DFS_KEY_CHOICE: {
        int64_t value = 0;
        if (kind == DRAW_BETWEEN) {
            struct dfs_spread spread = {0};
            status = between_read(reader, row, list, &spread.low, &spread.high);
            if (status == DFS_OK)
                value = dfs_spread_at(&spread, draw_below(reader, node, dfs_spread_width(&spread)));
            if (status == DFS_OK)
                tell_drawn_number(reader, row, node, value);
        } else {
            status = number_read(reader, row, node, &value);
        }
        if (status == DFS_OK && field != NULL)
            dfs_key_field_put(row, field, value);
        return status;
    }
    case DFS_KEY_TEXT: {
        struct dfs_why why;
        if (!json_is_string(node->value))
            return refuse_type(reader, row, node);
        if (dfs_key_text_set(row, field, json_string_value(node->value), &why) != DFS_OK)
            return dfs_key_refuse(reader, node, "%s", why.text);
        return DFS_OK;
    }
    case DFS_KEY_OBJECT: {
        if (!json_is_object(node->value))
            return refuse_type(reader, row, node);
        struct dfs_key_part part = {row->table, field};
        return dfs_keytable_read(reader, node, &part, 1);
    }
    case DFS_KEY_LIST:
        return list_read(reader, row, node, field);
    case DFS_KEY_CUSTOM:
        return row->read(reader, row, node, field);
    case DFS_KEY_IGNORED:
        return DFS_OK;
    }
    dfs_unreachable("unexpected configuration key type");
}

enum dfs_status dfs_key_read(struct dfs_key_reader *reader, const struct dfs_conf_key *row,
                             const struct dfs_json_node *node, void *base)
{
    return value_read(reader, row, node, dfs_key_field(row, base));
}

/* ---- Objects ------------------------------------------------------------------------------------------- */

/* Row of a key and the part it belongs to; NULL when no part has it. */
static const struct dfs_conf_key *row_find(const struct dfs_key_part *parts, size_t parts_count, const char *name,
                                           const struct dfs_key_part **ret_part)
{
    for (size_t i = 0; i < parts_count; i++) {
        const struct dfs_conf_key *row = dfs_keytable_find(parts[i].table, name);
        if (row != NULL) {
            *ret_part = &parts[i];
            return row;
        }
    }
    return NULL;
}

/* The key that people mean by this word; NULL: no table knows it. */
static const char *key_meant(const struct dfs_key_part *parts, size_t parts_count, const char *word)
{
    for (size_t i = 0; i < parts_count; i++) {
        const struct dfs_key_synonym *synonym = parts[i].table->synonyms;
        for (; synonym != NULL && synonym->word != NULL; synonym++)
            if (strcmp(synonym->word, word) == 0)
                return synonym->key;
    }
    return NULL;
}

/*
 * The key whose object has a key of this name: one that stands in `object`, else the only one. NULL: none.
 */
static const struct dfs_conf_key *row_around(const struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                             const struct dfs_key_part *parts, size_t parts_count, const char *name,
                                             bool is_there)
{
    const struct dfs_conf_key *found = NULL;
    for (size_t i = 0; i < parts_count; i++) {
        for (size_t j = 0; j < parts[i].table->count; j++) {
            const struct dfs_conf_key *row = &parts[i].table->rows[j];
            if (row->table == NULL || !dfs_key_is_for(row, reader->roles) ||
                dfs_keytable_find(row->table, name) == NULL ||
                (dfs_json_get(reader->doc, object, row->name) != NULL) != is_there)
                continue;
            if (dfs_keytable_find(row->table, name)->type == DFS_KEY_TEXT &&
                !json_is_string(json_object_get(object->value, name)))
                continue; /* the value would not fit there either */
            if (found != NULL)
                return NULL;
            found = row;
        }
    }
    return found;
}

/* The command that lists the keys of `object`. An element of a list is described under the key of the list. */
static struct dfs_why reference_of(const struct dfs_key_reader *reader, const struct dfs_json_node *object)
{
    struct dfs_why command;
    while (object->key == NULL && object != dfs_json_root(reader->doc))
        object = dfs_json_parent(reader->doc, object);
    dfs_why_set(&command, "%s%s%s", reader->reference, object->key != NULL ? " " : "",
                object->key != NULL ? object->key : "");
    return command;
}

static enum dfs_status refuse_unknown(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                      const struct dfs_json_node *node, const struct dfs_key_part *parts,
                                      size_t parts_count)
{
    const char *meant = key_meant(parts, parts_count, node->key);
    const struct dfs_conf_key *around = row_around(reader, object, parts, parts_count, node->key, true);
    if (around == NULL)
        around = row_around(reader, object, parts, parts_count, node->key, false);
    if (meant != NULL && strchr(meant, ' ') != NULL)
        return dfs_json_refuse_key(reader->doc, node, reader->error, "unknown key; %s", meant);
    if (around != NULL)
        return dfs_json_refuse_key(reader->doc, node, reader->error,
                                   "misplaced key; it belongs inside \"%s\": {\"%s\": ...}", around->name, node->key);
    if (meant != NULL)
        return dfs_json_refuse_key(reader->doc, node, reader->error, "unknown key; did you mean \"%s\"?", meant);
    size_t capacity = 0;
    for (size_t i = 0; i < parts_count; i++)
        capacity += parts[i].table->count;
    const char **names = dfs_alloc(capacity * sizeof(*names));
    size_t count = 0;
    for (size_t i = 0; i < parts_count; i++)
        for (size_t j = 0; j < parts[i].table->count; j++)
            if (dfs_key_is_for(&parts[i].table->rows[j], reader->roles))
                names[count++] = parts[i].table->rows[j].name;
    struct dfs_why suggestion = dfs_words_suggest_see(
        node->key, names, count, reader->reference != NULL ? reference_of(reader, object).text : NULL);
    dfs_free(names);
    return dfs_json_refuse_key(reader->doc, node, reader->error, "unknown key%s", suggestion.text);
}

static enum dfs_status refuse_role(struct dfs_key_reader *reader, const struct dfs_json_node *node,
                                   const struct dfs_conf_key *row)
{
    static const char *const names[] = {"dfs-auth", "dfs-meta", "dfs-data", "dfs"};
    struct dfs_conf_text owners = {0};
    unsigned left = row->roles;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if ((left & (1u << i)) == 0)
            continue;
        left &= ~(1u << i);
        dfs_conf_text_add(&owners, "%s%s", owners.count == 0 ? "" : left != 0 ? ", " : " and ", names[i]);
    }
    enum dfs_status status = dfs_json_refuse_key(reader->doc, node, reader->error,
                                                 "this key does not apply to this program, only to %s", owners.bytes);
    dfs_conf_text_close(&owners);
    return status;
}

static enum dfs_status members_read(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                    const struct dfs_key_part *parts, size_t parts_count)
{
    const struct dfs_json_node *node = dfs_json_first(reader->doc, object);
    enum dfs_status worst = DFS_OK;
    for (; node != NULL; node = dfs_json_next(reader->doc, node)) {
        const size_t kept = reader->mistakes_count;
        const struct dfs_key_part *part = NULL;
        const struct dfs_conf_key *row = row_find(parts, parts_count, node->key, &part);
        enum dfs_status status = row == NULL ? refuse_unknown(reader, object, node, parts, parts_count)
                                 : !dfs_key_is_for(row, reader->roles) ? refuse_role(reader, node, row)
                                                                       : dfs_key_read(reader, row, node, part->base);
        if (!goes_on(reader, status, kept))
            return status;
        worst = status != DFS_OK ? status : worst;
    }
    return worst;
}

/* Exactly one key of each group of the table. */
static enum dfs_status check_groups(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                    const struct dfs_keytable *table)
{
    for (unsigned group = 1; group <= DFS_KEY_GROUPS_MAX; group++) {
        const struct dfs_json_node *first = NULL;
        struct dfs_conf_text names = {0};
        enum dfs_status status = DFS_OK;
        for (size_t i = 0; i < table->count && status == DFS_OK; i++) {
            const struct dfs_conf_key *row = &table->rows[i];
            if (row->group != group || !dfs_key_is_for(row, reader->roles))
                continue;
            const struct dfs_json_node *node = dfs_json_get(reader->doc, object, row->name);
            if (node != NULL && first != NULL)
                status =
                    dfs_json_refuse_key(reader->doc, node, reader->error, "cannot be combined with \"%s\"", first->key);
            if (node != NULL)
                first = node;
            dfs_conf_text_add(&names, "%s\"%s\"", names.count > 0 ? ", " : "", row->name);
        }
        if (status == DFS_OK && first == NULL && names.count > 0)
            status = dfs_key_refuse(reader, object, "one of these keys is required: %s", names.bytes);
        dfs_conf_text_close(&names);
        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

/* Defaults of the keys that are not there, and the keys that must be. */
static enum dfs_status absent_fill(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                   const struct dfs_key_part *part)
{
    enum dfs_status worst = DFS_OK;
    for (size_t i = 0; i < part->table->count; i++) {
        const struct dfs_conf_key *row = &part->table->rows[i];
        const struct dfs_json_node *node = dfs_json_get(reader->doc, object, row->name);
        bool is_there = node != NULL;
        if (row->seen != 0)
            memcpy((char *)part->base + (row->seen - 1), &is_there, sizeof(is_there));
        if (is_there)
            continue;
        if ((row->flags & DFS_KEY_REQUIRED) != 0 && dfs_key_is_for(row, reader->roles)) {
            worst =
                dfs_key_refuse(reader, object, "missing key \"%s\"; expected %s", row->name, dfs_key_wanted(row).text);
            if (!dfs_key_keep(reader))
                return worst;
        }
        struct dfs_keytable single = {.rows = row, .count = 1};
        dfs_keytable_defaults(&single, part->base);
    }
    return worst;
}

enum dfs_status dfs_keytable_read(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                  const struct dfs_key_part *parts, size_t parts_count)
{
    if (!json_is_object(object->value))
        return dfs_key_refuse(reader, object, "expected %s, found %s", dfs_key_object_wanted(parts[0].table).text,
                              dfs_json_described(object->value).text);
    enum dfs_status status = members_read(reader, object, parts, parts_count);
    for (size_t i = 0; i < parts_count && (status == DFS_OK || reader->mistakes != NULL); i++) {
        const enum dfs_status filled = absent_fill(reader, object, &parts[i]);
        status = filled != DFS_OK ? filled : status;
    }
    /* What is missing beside a wrong key may be what that key should have been. */
    for (size_t i = 0; i < parts_count && status == DFS_OK; i++)
        status = check_groups(reader, object, parts[i].table);
    for (size_t i = 0; i < parts_count; i++)
        if (parts[i].table->check != NULL &&
            (status == DFS_OK || (parts[i].table->checks_rest && reader->mistakes != NULL)))
            status = parts[i].table->check(reader, object, parts[i].base) != DFS_OK ? DFS_BAD_CONFIG : status;
    return status;
}
