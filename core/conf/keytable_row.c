/* One row of a table: its field, its range, and its values as text. */
#include "core/conf/keytable_internal.h"

#include "core/base/assert.h"
#include "core/conf/words.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- Fields -------------------------------------------------------------------------------------------- */

bool dfs_key_is_number(const struct dfs_conf_key *row)
{
    return row->type <= DFS_KEY_CHOICE && (row->flags & DFS_KEY_SPREAD) == 0;
}

/* By memcpy, because the row alone knows the type of the field. */
void dfs_key_field_put(const struct dfs_conf_key *row, void *field, int64_t value)
{
    if ((row->flags & DFS_KEY_SPREAD) != 0) {
        struct dfs_spread spread = {.low = value, .high = value};
        memcpy(field, &spread, sizeof(spread));
    } else if (row->type == DFS_KEY_FLAG) {
        bool flag = value != 0;
        memcpy(field, &flag, sizeof(flag));
    } else if (row->type == DFS_KEY_CHOICE) {
        int choice = (int)value;
        memcpy(field, &choice, sizeof(choice));
    } else {
        memcpy(field, &value, sizeof(value));
    }
}

int64_t dfs_key_get(const struct dfs_conf_key *row, const void *base)
{
    DFS_ASSERT(dfs_key_is_number(row));
    const void *field = (const char *)base + row->offset;
    if (row->type == DFS_KEY_FLAG) {
        bool flag;
        memcpy(&flag, field, sizeof(flag));
        return flag ? 1 : 0;
    }
    if (row->type == DFS_KEY_CHOICE) {
        int choice;
        memcpy(&choice, field, sizeof(choice));
        return choice;
    }
    int64_t value;
    memcpy(&value, field, sizeof(value));
    return value;
}

void dfs_key_put(const struct dfs_conf_key *row, void *base, int64_t value)
{
    DFS_ASSERT(dfs_key_is_number(row));
    DFS_ASSERT(dfs_key_check_range(row, true, value, NULL) == DFS_OK);
    dfs_key_field_put(row, dfs_key_field(row, base), value);
}

void dfs_key_range(const struct dfs_conf_key *row, bool is_relaxed, int64_t *ret_min, int64_t *ret_max)
{
    *ret_min = is_relaxed && (row->flags & DFS_KEY_RELAXED) != 0 ? row->relaxed_min : row->min;
    *ret_max = row->max;
    if (row->type == DFS_KEY_FLAG)
        *ret_max = 1;
    else if (row->takes_several)
        *ret_max = (INT64_C(1) << dfs_words_count(row->words)) - 1;
    else if (row->type == DFS_KEY_CHOICE)
        *ret_max = (int64_t)dfs_words_count(row->words) - 1;
    else if (row->min >= 0 && row->max == 0)
        *ret_max = row->type == DFS_KEY_SHARE  ? DFS_SHARE_ONE
                   : row->type == DFS_KEY_TEXT ? (int64_t)row->size - 1
                                               : INT64_MAX;
}

uint64_t dfs_spread_width(const struct dfs_spread *spread)
{
    return spread->count > 0 ? spread->count : (uint64_t)spread->high - (uint64_t)spread->low + 1;
}

int64_t dfs_spread_at(const struct dfs_spread *spread, uint64_t index)
{
    DFS_ASSERT(index < dfs_spread_width(spread));
    return spread->count > 0 ? spread->values[index] : (int64_t)((uint64_t)spread->low + index);
}

/* ---- Values of one row --------------------------------------------------------------------------------- */

/* A default of 0B below the minimum means "automatic", and may also be written out. */
static bool may_be_automatic(const struct dfs_conf_key *row)
{
    return row->min > 0 && row->default_text != NULL && strcmp(row->default_text, "0B") == 0;
}

enum dfs_status dfs_key_check_range(const struct dfs_conf_key *row, bool is_relaxed, int64_t value,
                                    struct dfs_why *ret_why)
{
    int64_t min = 0;
    int64_t max = 0;
    dfs_key_range(row, is_relaxed, &min, &max);
    if ((value >= min && value <= max) || (value == 0 && may_be_automatic(row)))
        return DFS_OK;
    dfs_why_set(ret_why, "%s is out of range; it must be %s", dfs_key_value_json(row, value).text,
                dfs_key_range_text(row, is_relaxed).text);
    return DFS_BAD_CONFIG;
}

static enum dfs_status several_from_text(const struct dfs_conf_key *row, const char *text, int64_t *ret_value,
                                         struct dfs_why *ret_why)
{
    const size_t count = dfs_words_count(row->words);
    const char *at = text;
    int64_t value = 0;
    bool has_more = strcasecmp(text, "none") != 0;

    while (has_more) {
        const struct dfs_quoted word = dfs_quote(at, strcspn(at, ", "));
        size_t index = 0;

        while (index < count && strcasecmp(word.text, dfs_words_at(row->words, index).text) != 0)
            index++;
        if (index == count) {
            dfs_why_set(ret_why, "\"%s\" is not allowed; expected %s", word.text, dfs_key_wanted(row).text);
            return DFS_BAD_CONFIG;
        }
        value |= INT64_C(1) << index;
        at += strcspn(at, ", ");
        at += strspn(at, ", ");
        has_more = *at != '\0';
    }
    *ret_value = value;
    return DFS_OK;
}

enum dfs_status dfs_key_number_from_text(const struct dfs_conf_key *row, const char *text, int64_t *ret_value,
                                         struct dfs_why *ret_why)
{
    if (row->takes_several)
        return several_from_text(row, text, ret_value, ret_why);
    switch (row->type) {
    case DFS_KEY_DURATION:
        return dfs_duration_parse(text, ret_value, ret_why);
    case DFS_KEY_SIZE:
        return dfs_size_parse(text, ret_value, ret_why);
    case DFS_KEY_RATE:
        return dfs_rate_parse(text, ret_value, ret_why);
    case DFS_KEY_COUNT:
        return dfs_count_parse(text, ret_value, ret_why);
    case DFS_KEY_SHARE:
        return dfs_share_parse(text, ret_value, ret_why);
    case DFS_KEY_DECIMAL:
        return dfs_decimal_parse(text, ret_value, ret_why);
    case DFS_KEY_FLAG:
    case DFS_KEY_CHOICE: {
        const char *words = row->type == DFS_KEY_FLAG ? "false|true" : row->words;
        int found = row->first_alias != NULL && strcmp(text, row->first_alias) == 0 ? 0 : dfs_words_find(words, text);
        if (found >= 0) {
            *ret_value = found;
            return DFS_OK;
        }
        dfs_why_set(ret_why, "\"%s\" is not one of %s%s", dfs_quote_text(text).text, dfs_words_listed(words).text,
                    dfs_words_suggest_bars(text, words).text);
        return DFS_BAD_CONFIG;
    }
    case DFS_KEY_TEXT:
    case DFS_KEY_OBJECT:
    case DFS_KEY_LIST:
    case DFS_KEY_CUSTOM:
    case DFS_KEY_IGNORED:
        break;
    }
    dfs_unreachable("unexpected configuration key type");
}

enum dfs_status dfs_key_text_set(const struct dfs_conf_key *row, void *field, const char *text, struct dfs_why *ret_why)
{
    int64_t min = 0;
    int64_t max = 0;
    size_t count = strlen(text);
    dfs_key_range(row, false, &min, &max);
    DFS_ASSERT(row->size > 0 && max < (int64_t)row->size);
    if (count == 0 && min > 0) {
        dfs_why_set(ret_why, "must not be empty");
        return DFS_BAD_CONFIG;
    }
    if ((int64_t)count < min || (int64_t)count > max) {
        dfs_why_set(ret_why, "\"%s\" is %zu bytes long; the length must be %lld to %lld", dfs_quote_text(text).text,
                    count, (long long)min, (long long)max);
        return DFS_BAD_CONFIG;
    }
    if (field != NULL)
        memcpy(field, text, count + 1);
    return DFS_OK;
}

enum dfs_status dfs_key_set_text(const struct dfs_conf_key *row, void *base, const char *text, bool is_relaxed,
                                 struct dfs_why *ret_why)
{
    if (row->type == DFS_KEY_TEXT)
        return dfs_key_text_set(row, dfs_key_field(row, base), text, ret_why);
    int64_t value = 0;
    enum dfs_status status = dfs_key_number_from_text(row, text, &value, ret_why);
    if (status == DFS_OK)
        status = dfs_key_check_range(row, is_relaxed, value, ret_why);
    if (status == DFS_OK)
        dfs_key_field_put(row, dfs_key_field(row, base), value);
    return status;
}

void dfs_keytable_defaults(const struct dfs_keytable *table, void *base)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct dfs_conf_key *row = &table->rows[i];
        if (row->default_text != NULL) {
            enum dfs_status status = dfs_key_set_text(row, base, row->default_text, true, NULL);
            DFS_ASSERT(status == DFS_OK);
        } else if (row->type == DFS_KEY_OBJECT) {
            dfs_keytable_defaults(row->table, dfs_key_field(row, base));
        }
    }
}

const struct dfs_conf_key *dfs_keytable_find(const struct dfs_keytable *table, const char *name)
{
    for (size_t i = 0; i < table->count; i++)
        if (strcmp(table->rows[i].name, name) == 0)
            return &table->rows[i];
    return NULL;
}

/* ---- Values as text ------------------------------------------------------------------------------------ */

const char *dfs_key_type_name(enum dfs_key_type type)
{
    switch (type) {
    case DFS_KEY_DURATION:
        return "duration";
    case DFS_KEY_SIZE:
        return "size";
    case DFS_KEY_RATE:
        return "rate";
    case DFS_KEY_COUNT:
        return "whole number";
    case DFS_KEY_SHARE:
        return "fraction from 0 to 1";
    case DFS_KEY_DECIMAL:
        return "number";
    case DFS_KEY_FLAG:
        return "flag";
    case DFS_KEY_CHOICE:
        return "word";
    case DFS_KEY_TEXT:
        return "string";
    case DFS_KEY_OBJECT:
        return "object";
    case DFS_KEY_LIST:
        return "list";
    case DFS_KEY_CUSTOM:
    case DFS_KEY_IGNORED:
        return "value";
    }
    dfs_unreachable("unexpected configuration key type");
}

/* An example of the type, as it stands in JSON; NULL: there is none for all rows of the type. */
static const char *example(enum dfs_key_type type)
{
    switch (type) {
    case DFS_KEY_DURATION:
        return "\"250ms\", \"2s\" or \"10m\"";
    case DFS_KEY_SIZE:
        return "\"100KB\" or \"64KiB\"";
    case DFS_KEY_RATE:
        return "\"1Gbps\" or \"200MB/s\"";
    case DFS_KEY_COUNT:
        return "3";
    case DFS_KEY_SHARE:
        return "0.05";
    case DFS_KEY_DECIMAL:
        return "2.5";
    case DFS_KEY_FLAG:
        return "true";
    case DFS_KEY_TEXT:
        return "\"abc\"";
    case DFS_KEY_LIST:
        return "[...]";
    case DFS_KEY_CHOICE:
    case DFS_KEY_OBJECT:
    case DFS_KEY_CUSTOM:
    case DFS_KEY_IGNORED:
        return NULL;
    }
    dfs_unreachable("unexpected configuration key type");
}

struct dfs_why dfs_key_object_wanted(const struct dfs_keytable *table)
{
    struct dfs_why why;
    size_t first = 0;
    while (first + 1 < table->count && table->rows[first].type == DFS_KEY_IGNORED)
        first++;
    dfs_why_set(&why, "an object such as {\"%s\": ...}", table->rows[first].name);
    return why;
}

struct dfs_why dfs_key_wanted(const struct dfs_conf_key *row)
{
    struct dfs_why why;
    const char *such = example(row->type);
    if (row->takes_several) {
        dfs_why_set(&why, "\"none\", or a comma-separated list of %s", dfs_words_listed(row->words).text);
        return why;
    }
    if (row->type == DFS_KEY_CHOICE)
        return dfs_words_listed(row->words);
    if (row->type == DFS_KEY_CUSTOM && row->words != NULL) {
        dfs_why_set(&why, "%s", row->words);
        return why;
    }
    if (row->type == DFS_KEY_COUNT && row->min == row->max && row->max != 0) {
        dfs_why_set(&why, "the number %s", dfs_count_text(row->min).text);
        return why;
    }
    if (row->type == DFS_KEY_OBJECT)
        return dfs_key_object_wanted(row->table);
    dfs_why_set(&why, "a %s%s%s", dfs_key_type_name(row->type), such != NULL ? " such as " : "",
                such != NULL ? such : "");
    return why;
}

static struct dfs_quoted several_text(const struct dfs_conf_key *row, int64_t value)
{
    char text[DFS_QUOTED_BYTES] = "";

    for (size_t i = 0; i < dfs_words_count(row->words); i++) {
        const size_t at = strlen(text);

        if ((value >> i & 1) != 0)
            (void)snprintf(text + at, sizeof text - at, "%s%.*s", at > 0 ? "," : "", DFS_WORD_BYTES_MAX,
                           dfs_words_at(row->words, i).text);
    }
    return dfs_quote_text(value == 0 ? "none" : text);
}

struct dfs_quoted dfs_key_value_text(const struct dfs_conf_key *row, int64_t value)
{
    switch (row->type) {
    case DFS_KEY_DURATION:
        return dfs_quote_text(dfs_duration_text(value).text);
    case DFS_KEY_SIZE:
        return dfs_quote_text(dfs_size_text(value).text);
    case DFS_KEY_RATE:
        return dfs_quote_text(dfs_rate_text(value).text);
    case DFS_KEY_COUNT:
        return dfs_quote_text(dfs_count_text(value).text);
    case DFS_KEY_SHARE:
        return dfs_quote_text(dfs_share_text(value).text);
    case DFS_KEY_DECIMAL:
        return dfs_quote_text(dfs_decimal_text(value).text);
    case DFS_KEY_FLAG:
        return dfs_quote_text(value != 0 ? "true" : "false");
    case DFS_KEY_CHOICE:
        return row->takes_several ? several_text(row, value) : dfs_words_at(row->words, (size_t)value);
    case DFS_KEY_TEXT:
    case DFS_KEY_LIST:
        return dfs_quote_text(dfs_count_text(value).text); /* a length */
    case DFS_KEY_OBJECT:
    case DFS_KEY_CUSTOM:
    case DFS_KEY_IGNORED:
        break;
    }
    dfs_unreachable("unexpected configuration key type");
}

bool dfs_key_is_quoted(const struct dfs_conf_key *row)
{
    return row->type == DFS_KEY_DURATION || row->type == DFS_KEY_SIZE || row->type == DFS_KEY_RATE ||
           row->type == DFS_KEY_CHOICE;
}

struct dfs_quoted dfs_key_value_json(const struct dfs_conf_key *row, int64_t value)
{
    struct dfs_quoted text = dfs_key_value_text(row, value);
    if (!dfs_key_is_quoted(row))
        return text;
    struct dfs_quoted out;
    (void)snprintf(out.text, sizeof(out.text), "\"%.*s\"", (int)sizeof(out.text) - 3, text.text);
    return out;
}

struct dfs_quoted dfs_key_range_text(const struct dfs_conf_key *row, bool is_relaxed)
{
    int64_t min = 0;
    int64_t max = 0;
    struct dfs_quoted out;
    dfs_key_range(row, is_relaxed, &min, &max);
    if (max == INT64_MAX)
        (void)snprintf(out.text, sizeof(out.text), "at least %.80s", dfs_key_value_json(row, min).text);
    else
        (void)snprintf(out.text, sizeof(out.text), "%s%.40s to %.40s", may_be_automatic(row) ? "\"0B\" or " : "",
                       dfs_key_value_json(row, min).text, dfs_key_value_json(row, max).text);
    return out;
}
