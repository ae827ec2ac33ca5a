/*
 * json_line.h - one JSON object on each line: the format of accounts and keys on the disk.
 *
 * Values are texts, whole numbers and booleans. Readers ignore the keys that they do not know, so that a later version
 * may add some. The lines hold secrets, so programs give jansson an allocator that wipes (apps/common/os/program.h).
 */
#ifndef DFS_CORE_AUTH_JSON_LINE_H
#define DFS_CORE_AUTH_JSON_LINE_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* A text that grows: the lines of a file. */
struct dfs_lines {
    char *text; /* not terminated */
    size_t count;
    size_t room;
};

void dfs_lines_close(struct dfs_lines *lines); /* wipes them, because they may be private keys */
void dfs_lines_add(struct dfs_lines *lines, const void *bytes, size_t count);

void dfs_lines_add_object(struct dfs_lines *lines, json_t *take_object);

/* Parses the line at *at, and moves *at behind it. nullptr: it is no object, or lacks its line break. */
json_t *dfs_lines_parse(const char **at, const char *end);

/* A value to write. One that jansson cannot hold becomes the largest that it can. */
json_t *dfs_line_number(uint64_t value);

/* These return nullptr, 0 or false if the member is missing or has another type. Numbers are exact up to 2^53. */
const char *dfs_line_get_text(const json_t *line, const char *key);
uint64_t dfs_line_get_number(const json_t *line, const char *key);
bool dfs_line_get_bool(const json_t *line, const char *key);

#endif
