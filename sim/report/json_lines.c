#include "sim/report/json_lines.h"

#include "core/base/assert.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define WIDTH 120
#define INDENT 2
#define FLAGS (JSON_ENCODE_ANY | JSON_REAL_PRECISION(15))

static char *on_one_line(const json_t *value)
{
    char *text = json_dumps(value, FLAGS);

    DFS_ASSERT(text != NULL);
    return text;
}

static void print(FILE *file, const json_t *value, int indent, size_t column);

static void print_members(FILE *file, const json_t *object, int indent)
{
    const char *separator = "";
    const char *key;
    json_t *member;

    json_object_foreach((json_t *)(uintptr_t)object, key, member)
    {
        json_t *name = json_string(key);
        char *text = on_one_line(name);

        (void)fprintf(file, "%s\n%*s%s: ", separator, indent, "", text);
        print(file, member, indent, (size_t)indent + strlen(text) + 2);
        free(text);
        json_decref(name);
        separator = ",";
    }
}

/* Short elements, such as words, stand side by side. */
static void print_elements(FILE *file, const json_t *list, int indent)
{
    size_t column = WIDTH;

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *element = json_array_get(list, i);
        char *text = on_one_line(element);
        const bool is_word = !json_is_object(element) && !json_is_array(element);

        if (is_word && column + strlen(text) + 3 < WIDTH) {
            (void)fprintf(file, ", %s", text);
            column += strlen(text) + 2;
        } else {
            (void)fprintf(file, "%s\n%*s", i > 0 ? "," : "", indent, "");
            print(file, element, indent, (size_t)indent);
            column = is_word ? (size_t)indent + strlen(text) : WIDTH;
        }
        free(text);
    }
}

/* `column` is where the value begins. */
static void print(FILE *file, const json_t *value, int indent, size_t column)
{
    char *text = on_one_line(value);
    const bool fits = column + strlen(text) < WIDTH; /* a comma may follow */

    if (fits || !(json_is_object(value) || json_is_array(value))) {
        (void)fputs(text, file);
    } else if (json_is_object(value)) {
        (void)fputc('{', file);
        print_members(file, value, indent + INDENT);
        (void)fprintf(file, "\n%*s}", indent, "");
    } else {
        (void)fputc('[', file);
        print_elements(file, value, indent + INDENT);
        (void)fprintf(file, "\n%*s]", indent, "");
    }
    free(text);
}

void sim_json_lines_print(FILE *file, const json_t *value)
{
    print(file, value, 0, 0);
    (void)fputc('\n', file);
}
