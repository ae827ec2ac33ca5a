#include "apps/cli/sync/patterns.h"

#include "core/base/mem.h"

#include <fnmatch.h>
#include <string.h>

#define WILDCARDS "*?["
#define WITH_CONTENTS "/***"

struct pattern {
    char *text; /* without the slashes at its ends */
    bool includes;
    bool is_anchored;
    bool needs_directory;
    bool spans_directories; /* otherwise it is compared with the last name alone */
    bool has_wildcards;
};

/* Matching --------------------------------------------------------------------------------------------------------- */

/* The end of the class that begins at `at`, or NULL. */
static const char *skip_class(const char *at)
{
    at += at[1] == '!' || at[1] == '^' ? 2 : 1;
    for (const char *first = at; *at != '\0' && (*at != ']' || at == first); at++) {
        const char *name_end = at[0] == '[' && at[1] == ':' ? strstr(at + 2, ":]") : NULL;

        if (name_end != NULL)
            at = name_end + 1;
        else if (at[0] == '\\' && at[1] != '\0')
            at++;
    }
    return *at == ']' ? at + 1 : NULL;
}

/* Returns the rest of the pattern if its first element, which is no star, matches the byte; otherwise NULL. */
static const char *match_byte(const char *at, char byte)
{
    char class[PATTERN_BYTES_MAX + 1];

    if (*at == '?')
        return byte != '/' ? at + 1 : NULL;
    if (*at != '[') {
        at += *at == '\\';
        return *at == byte ? at + 1 : NULL;
    }
    const char *end = skip_class(at);

    *(char *)mempcpy(class, at, (size_t)(end - at)) = '\0';
    return byte != '/' && fnmatch(class, (const char[]){byte, '\0'}, 0) == 0 ? end : NULL;
}

struct position {
    const char *pattern; /* NULL: there is none */
    const char *path;
};

/* After a mismatch, only the last "*" and the last "**" take more, so the time is polynomial. */
static bool match_wildcards(struct position at, const char *end)
{
    struct position star = {NULL, NULL};
    struct position stars = {NULL, NULL};

    while (at.path < end || *at.pattern != '\0') {
        const size_t count = strspn(at.pattern, "*");
        const char *rest = count == 0 && at.path < end ? match_byte(at.pattern, *at.path) : NULL;

        if (count > 0) {
            at.pattern += count;
            star = at;
            stars = count > 1 ? at : stars;
        } else if (rest != NULL) {
            at = (struct position){rest, at.path + 1};
        } else if (star.pattern != NULL && star.pattern != stars.pattern && star.path < end && *star.path != '/') {
            star.path++;
            at = star;
        } else if (stars.pattern != NULL && stars.path < end) {
            stars.path++;
            at = star = stars;
        } else {
            return false;
        }
    }
    return true;
}

static bool match_from(const struct pattern *pattern, const char *path, const char *end)
{
    const size_t bytes = (size_t)(end - path);

    if (pattern->has_wildcards)
        return match_wildcards((struct position){pattern->text, path}, end);
    return strncmp(pattern->text, path, bytes) == 0 && pattern->text[bytes] == '\0';
}

static bool matches(const struct pattern *pattern, const char *path, const char *name, const char *end)
{
    const size_t stars = strspn(pattern->text, "*");

    if (pattern->needs_directory && *end != '/')
        return false;
    if (pattern->is_anchored)
        return match_from(pattern, path, end);
    if (!pattern->spans_directories)
        return match_from(pattern, name, end);
    /* Leading stars and their slash also stand for no directory at all. */
    if (stars > 1 && pattern->text[stars] == '/' &&
        match_wildcards((struct position){pattern->text + stars + 1, path}, end))
        return true;
    for (const char *from = path; from < name; from = strchr(from, '/') + 1) {
        if (match_from(pattern, from, end))
            return true;
    }
    return match_from(pattern, name, end);
}

bool patterns_exclude(const struct patterns *patterns, const char *path)
{
    const size_t bytes = strlen(path);
    const char *end = path + bytes - (bytes > 0 && path[bytes - 1] == '/');
    const char *slash = memrchr(path, '/', (size_t)(end - path));

    for (size_t i = 0; i < patterns->count; i++) {
        if (matches(&patterns->at[i], path, slash != NULL ? slash + 1 : path, end))
            return !patterns->at[i].includes;
    }
    return false;
}

const char *patterns_find_below(const struct patterns *patterns, const char *directory)
{
    const size_t bytes = strlen(directory);

    for (size_t i = 0; i < patterns->count; i++) {
        const struct pattern *pattern = &patterns->at[i];

        if (pattern->is_anchored && strncmp(pattern->text, directory, bytes) == 0 && pattern->text[bytes] == '/')
            return pattern->text;
    }
    return NULL;
}

/* Parsing ---------------------------------------------------------------------------------------------------------- */

static const char *check_wildcards(const char *text)
{
    const char *quoted = strpbrk(text, WILDCARDS) != NULL ? WILDCARDS "]" : "";

    for (const char *at = text; *at != '\0';) {
        if (*at == '\\' && (at[1] == '\0' || strchr(quoted, at[1]) == NULL))
            return "separate directories with \"/\"; a backslash only quotes a wildcard";
        at = *at == '[' ? skip_class(at) : at + 1 + (*at == '\\');
        if (at == NULL)
            return "\"[\" is not closed; write \"\\[\" for the character itself";
    }
    return NULL;
}

static bool has_dot_name(const char *text)
{
    for (const char *name = text;; name += strcspn(name, "/") + 1) {
        const size_t bytes = strcspn(name, "/");

        if (bytes > 0 && bytes <= 2 && strspn(name, ".") == bytes)
            return true;
        if (name[bytes] == '\0')
            return false;
    }
}

/* rsync accepts most of these, but they then match nothing, and --delete removes what they were meant to spare. */
static const char *check(const char *text)
{
    const size_t bytes = strlen(text);
    const char *brace = strchr(text, '{');

    if (text[strspn(text, "/")] == '\0')
        return "it is empty";
    if (bytes > PATTERN_BYTES_MAX)
        return "it is longer than 1024 bytes";
    if (strchr(" \t", text[0]) != NULL || strchr(" \t\r", text[bytes - 1]) != NULL)
        return "it begins or ends with a space; remove that, or write \"[ ]\"";
    if (text[0] == '!')
        return "\"!\" is not supported; to make an exception, put \"+ PATTERN\" before the other patterns";
    if (has_dot_name(text) || strstr(text, "//") != NULL || strncmp(text, "~/", 2) == 0)
        return "no path has \".\", \"..\", \"~/\" or \"//\"; begin with \"/\" for the top of the copy";
    if (brace != NULL && brace[strcspn(brace, ",}")] == ',' && strchr(brace, '}') != NULL)
        return "braces are not supported; give each pattern separately, or write \"[{]\"";
    return check_wildcards(text);
}

static void append(struct patterns *patterns, struct pattern pattern, const char *text, size_t bytes)
{
    pattern.text = memcpy(dfs_alloc_zero(bytes + 1), text, bytes);
    pattern.spans_directories = strchr(pattern.text, '/') != NULL || strstr(pattern.text, "**") != NULL;
    patterns->at = dfs_grow_array(patterns->at, patterns->count, sizeof pattern);
    patterns->at[patterns->count++] = pattern;
}

const char *patterns_add(struct patterns *patterns, const char *text)
{
    const bool has_sign = (text[0] == '+' || text[0] == '-') && text[1] == ' ';
    struct pattern pattern = {.includes = has_sign && text[0] == '+'};

    text += has_sign ? 2 : 0;
    const char *objection = check(text);

    if (objection != NULL)
        return objection;
    pattern.is_anchored = text[0] == '/';
    text += pattern.is_anchored;
    size_t bytes = strlen(text);

    pattern.has_wildcards = strpbrk(text, WILDCARDS) != NULL;
    pattern.needs_directory = text[bytes - 1] == '/';
    bytes -= pattern.needs_directory;
    append(patterns, pattern, text, bytes);
    const size_t ending = strlen(WITH_CONTENTS);

    if (bytes > ending && strncmp(text + bytes - ending, WITH_CONTENTS, ending) == 0) {
        pattern.needs_directory = true;
        append(patterns, pattern, text, bytes - ending);
    }
    return NULL;
}

void patterns_close(struct patterns *patterns)
{
    while (patterns->count > 0)
        dfs_free(patterns->at[--patterns->count].text);
    dfs_free(patterns->at);
    patterns->at = NULL;
}
