/*
 * keytable_internal.h - one row of a table (keytable_row.c), for the reader (keytable.c) and the printer (keytable_print.c).
 */
#ifndef DFS_CORE_CONF_KEYTABLE_INTERNAL_H
#define DFS_CORE_CONF_KEYTABLE_INTERNAL_H

#include "core/conf/keytable.h"

/* Whether one of the roles has this key; 0: any role. */
static inline bool dfs_key_is_for(const struct dfs_conf_key *row, unsigned roles)
{
    return row->roles == 0 || roles == 0 || (row->roles & roles) != 0;
}

/* Duration, size, rate, count, share or decimal: what "between" can stand for. */
static inline bool dfs_key_is_quantity(const struct dfs_conf_key *row)
{
    return row->type <= DFS_KEY_DECIMAL;
}

/* Whether a value of the row stands in quotation marks. */
bool dfs_key_is_quoted(const struct dfs_conf_key *row);

/* The field of the row in a struct, and a number written into it. */
static inline void *dfs_key_field(const struct dfs_conf_key *row, void *base)
{
    return (char *)base + row->offset;
}
void dfs_key_field_put(const struct dfs_conf_key *row, void *field, int64_t value);

/* Each of these returns DFS_OK, or BAD_CONFIG with the reason in ret_why. */
enum dfs_status dfs_key_check_range(const struct dfs_conf_key *row, bool is_relaxed, int64_t value,
                                    struct dfs_why *ret_why);
/* For numbers, choices and flags. */
enum dfs_status dfs_key_number_from_text(const struct dfs_conf_key *row, const char *text, int64_t *ret_value,
                                         struct dfs_why *ret_why);
/* `field` NULL only checks. */
enum dfs_status dfs_key_text_set(const struct dfs_conf_key *row, void *field, const char *text,
                                 struct dfs_why *ret_why);

/* `"50ms" to "10m"`, `1 to 9`, `at least "0s"`; "" when nothing is said by it. */
struct dfs_quoted dfs_key_range_text(const struct dfs_conf_key *row, bool is_relaxed);

/* What is expected: `a whole number such as 3`, `"all" or "quorum"`. */
struct dfs_why dfs_key_wanted(const struct dfs_conf_key *row);

/* The same of an object: `an object such as {"data": ...}`. */
struct dfs_why dfs_key_object_wanted(const struct dfs_keytable *table);

/* `"1s"` or `0.4`: as in JSON. */
struct dfs_quoted dfs_key_value_json(const struct dfs_conf_key *row, int64_t value);

#endif
