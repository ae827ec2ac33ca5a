/* The words and values of a script. */
#include "sim/script/script_internal.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>

#define REPEATS_MAX 8192

void script_fail(struct sim_script *script, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    if (script->error[0] == '\0')
        (void)vsnprintf(script->error, sizeof script->error, format, arguments);
    va_end(arguments);
}

void *script_alloc(struct sim_script *script, size_t bytes)
{
    void *memory = dfs_arena_take(&script->arena, 1, bytes + 1);

    DFS_ASSERT(memory != NULL);
    return memory;
}

char *script_copy(struct sim_script *script, const char *text, size_t count)
{
    return memcpy(script_alloc(script, count), text, count);
}

/* Appends a variable, a repetition or one character to the word, and returns the rest of the text. */
static const char *expand(struct sim_script *script, const char *text, struct script_bytes *word)
{
    size_t count = 1;
    char *end;

    if (text[0] == '$') {
        while (isalnum((unsigned char)text[count]) || text[count] == '_' ||
               (text[count] == '.' && text[count + 1] != '.'))
            count++;
        const json_t *value = json_object_get(script->saved, script_copy(script, text + 1, count - 1));

        if (value == NULL)
            script_fail(script, "unknown variable %.*s", (int)count, text);
        else
            script_bytes_write(word, word->count, json_string_value(value), json_string_length(value));
        return text + count;
    }
    if (text[0] == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2])) {
        const uint8_t byte = (uint8_t)strtoul((const char[]){text[1], text[2], '\0'}, NULL, 16);

        script_bytes_write(word, word->count, &byte, 1);
        return text + 3;
    }
    if (text[0] == '{' && text[1] != '\0' && text[2] == '*') {
        count = strtoul(text + 3, &end, 10);
        if (*end == '}' && count <= REPEATS_MAX) {
            script_bytes_write(word, word->count, NULL, count);
            memset(word->at + word->count - count, text[1], count);
            return end + 1;
        }
    }
    script_bytes_write(word, word->count, text, 1);
    return text + 1;
}

const char *script_split(struct sim_script *script, const char *text, struct script_words *ret_words)
{
    *ret_words = (struct script_words){0};
    for (text += strspn(text, " "); *text != '\0' && *text != ';'; text += strspn(text, " ")) {
        struct script_bytes word = {0};
        bool is_quoted = false;

        while (*text != '\0' && (is_quoted || (*text != ' ' && *text != ';'))) {
            is_quoted ^= *text == '\'';
            text = *text == '\'' ? text + 1 : expand(script, text, &word);
        }
        if (is_quoted || ret_words->count == SCRIPT_WORDS_MAX)
            script_fail(script, is_quoted ? "unterminated quote" : "too many words");
        else
            ret_words->at[ret_words->count++] = script_copy(script, word.at != NULL ? (char *)word.at : "", word.count);
        dfs_free(word.at);
    }
    return text + (*text == ';');
}

struct script_words script_slice(const struct script_words *words, size_t from, size_t to)
{
    struct script_words slice = {0};

    for (size_t i = from; i < to; i++)
        slice.at[slice.count++] = words->at[i];
    return slice;
}

const char *script_option(const struct script_words *words, const char *name, const char *otherwise)
{
    const size_t count = strlen(name);

    for (size_t i = 0; i < words->count; i++) {
        if (strncmp(words->at[i], name, count) == 0 && words->at[i][count] == '=')
            return words->at[i] + count + 1;
    }
    return otherwise;
}

bool script_is_number(const char *text, uint64_t *ret_number)
{
    static const struct {
        const char *name;
        uint64_t factor;
    } units[] = {{"", 1},
                 {"ms", DFS_MILLISECONDS},
                 {"s", DFS_SECONDS},
                 {"m", 60 * DFS_SECONDS},
                 {"h", 3600 * DFS_SECONDS},
                 {"d", 86400 * DFS_SECONDS},
                 {"KB", 1000},
                 {"MB", 1000000}};
    char *end;

    *ret_number = strtoull(text, &end, 0);
    for (size_t i = 0; end != text && i < SCRIPT_COUNT(units); i++) {
        if (strcmp(end, units[i].name) == 0) {
            *ret_number *= units[i].factor;
            return true;
        }
    }
    return false;
}

uint64_t script_number(struct sim_script *script, const char *text)
{
    enum dfs_status status;
    uint64_t number;

    if (script_is_number(text, &number))
        return number;
    if (dfs_status_find(text, &status))
        return status;
    script_fail(script, "invalid number \"%s\"", text);
    return 0;
}

struct sim_host *script_host(struct sim_script *script, const char *name)
{
    struct sim_host *host = strcmp(name, "leader") == 0 ? sim_cluster_meta_host(script->run->cluster)
                                                        : sim_world_host(script->run->world, name);

    if (host == NULL)
        script_fail(script, "unknown host \"%s\"", name);
    return host;
}

/* `from` NULL only extends it with zeros. */
void script_bytes_write(struct script_bytes *bytes, size_t offset, const void *from, size_t count)
{
    if (bytes->at == NULL || offset + count > bytes->count) {
        bytes->at = dfs_realloc_array(bytes->at, offset + count + 1, 1);
        memset(bytes->at + bytes->count, 0, offset + count - bytes->count);
        bytes->count = offset + count;
    }
    if (from != NULL)
        memcpy(bytes->at + offset, from, count);
}

struct script_bytes script_data_parse(struct sim_script *script, const char *text)
{
    struct script_bytes bytes = {0};

    script_bytes_write(&bytes, 0, NULL, 0);
    for (char *end; *text != '\0'; text = end) {
        const size_t count = strtoul(text + 1, &end, 10);

        if (count == 0 || count > SCRIPT_DATA_BYTES_MAX - bytes.count) {
            script_fail(script, "invalid data \"%s\"", text);
            break;
        }
        script_bytes_write(&bytes, bytes.count, NULL, count);
        memset(bytes.at + bytes.count - count, *text == '_' ? 0 : *text, count);
    }
    return bytes;
}

void script_put_data(json_t *result, struct script_bytes bytes)
{
    char text[SCRIPT_KEY_BYTES] = "";
    size_t used = 0;

    for (size_t from = 0, to = 0; from < bytes.count && used < sizeof text; from = to) {
        const int byte = bytes.at[from];

        while (to < bytes.count && bytes.at[to] == byte)
            to++;
        used += (size_t)snprintf(text + used, sizeof text - used, "%c%zu",
                                 byte == 0       ? '_'
                                 : isalpha(byte) ? byte
                                                 : '?',
                                 to - from);
    }
    script_put(result, "data", text);
}

void script_put(json_t *result, const char *key, const char *text)
{
    (void)json_object_set_new_nocheck(result, key, json_string_nocheck(text != NULL ? text : ""));
}

void script_put_number(json_t *result, const char *key, uint64_t number)
{
    (void)json_object_set_new_nocheck(result, key, json_sprintf("%llu", (unsigned long long)number));
}

void script_add_number(json_t *result, const char *key, uint64_t number)
{
    const char *before = json_string_value(json_object_get(result, key));

    script_put_number(result, key, number + (before != NULL ? strtoull(before, NULL, 10) : 0));
}
