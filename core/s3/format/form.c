#include "core/s3/format/form.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

#define TYPE "multipart/form-data"
#define FILENAME "${filename}"

static struct s3_error malformed(const char *message)
{
    return s3_error(S3_MALFORMED_FORM, message);
}

static struct s3_error count_bytes(struct s3_form *form, size_t count)
{
    form->bytes += count;
    return s3_error(form->bytes <= S3_FORM_BYTES_MAX ? S3_OK : S3_FORM_TOO_LARGE, NULL);
}

/* Headers ---------------------------------------------------------------------------------------------------------- */

/* Returns what follows the value. Browsers do not escape backslashes, but other clients escape quotes with them. */
static const char *read_value(const char *at, struct s3_text *ret_value)
{
    s3_text_set(ret_value, "");
    if (*at != '"') {
        s3_text_add_bytes(ret_value, at, strcspn(at, "; \t"));
        return at + ret_value->count;
    }
    for (at++; *at != '\0' && *at != '"'; at++) {
        at += at[0] == '\\' && at[1] == '"' && at[2] != '\0';
        s3_text_add_bytes(ret_value, at, 1);
    }
    return at;
}

/* `name` includes its '='. The value is empty if it is absent. */
static void read_parameter(const char *header, const char *name, struct s3_text *ret_value)
{
    for (const char *at = strchr(header, ';'); at != NULL; at = strchr(at, ';')) {
        at += 1 + strspn(at + 1, " \t");
        const bool is_wanted = s3_starts_ignoring_case(at, name);

        at += strcspn(at, "=;");
        if (*at == '=')
            at = read_value(at + 1, ret_value);
        if (is_wanted)
            return;
    }
    s3_text_set(ret_value, "");
}

bool s3_is_form(const char *type)
{
    return type != NULL && s3_starts_ignoring_case(type, TYPE) && strcspn(type, "; \t") == strlen(TYPE);
}

struct s3_error s3_form_new(const char *type, struct s3_form **ret_form)
{
    struct s3_form *form = *ret_form = dfs_alloc_zero(sizeof *form);
    struct s3_text *boundary = &form->line;

    read_parameter(type, "boundary=", boundary);
    if (boundary->count == 0 || !s3_field_value_is_valid(boundary->at) ||
        (size_t)snprintf(form->delimiter, sizeof form->delimiter, "\r\n--%s", boundary->at) >= sizeof form->delimiter)
        return malformed("Content-Type needs a boundary of 1 to 70 characters. Let the HTTP library set that header.");
    s3_text_cut(boundary, 0);
    form->matched = strlen("\r\n"); /* the first delimiter needs no line break */
    return S3_FINE;
}

static void field_close(struct s3_form_field *field)
{
    s3_text_close(&field->name);
    s3_text_close(&field->value);
}

void s3_form_free(struct s3_form *form)
{
    if (form == NULL)
        return;
    for (size_t i = 0; i < form->fields_count; i++)
        field_close(&form->fields[i]);
    field_close(&form->part);
    s3_text_close(&form->line);
    s3_text_close(&form->filename);
    dfs_free(form);
}

/* Parts ------------------------------------------------------------------------------------------------------------ */

const char *s3_form_value(const struct s3_form *form, const char *name)
{
    for (size_t i = 0; i < form->fields_count; i++) {
        if (s3_equal_ignoring_case(form->fields[i].name.at, name))
            return form->fields[i].value.at;
    }
    return NULL;
}

static struct s3_error keep_field(struct s3_form *form)
{
    const char *earlier = s3_form_value(form, form->part.name.at);

    if (strlen(form->part.value.at) != form->part.value.count)
        return malformed("A field contains a NUL. The file must be in the field \"file\".");
    if (earlier != NULL)
        return strcmp(earlier, form->part.value.at) == 0 ? S3_FINE : malformed("A field has two different values.");
    if (form->fields_count == S3_FORM_FIELDS_MAX)
        return s3_error(S3_FORM_TOO_LARGE, NULL);
    form->fields[form->fields_count++] = form->part;
    form->part = (struct s3_form_field){0};
    return S3_FINE;
}

static struct s3_error expand(struct s3_form *form, struct s3_text *value, const char *filename)
{
    struct s3_error error = S3_FINE;
    struct s3_text expanded = {0};
    const char *rest = value->at;

    for (const char *at; error.code == S3_OK && (at = strstr(rest, FILENAME)) != NULL; rest = at + strlen(FILENAME)) {
        s3_text_add_bytes(&expanded, rest, (size_t)(at - rest));
        s3_text_add(&expanded, filename);
        error = count_bytes(form, strlen(filename));
    }
    s3_text_add(&expanded, rest);
    s3_text_close(value);
    *value = expanded;
    return error;
}

static struct s3_error begin_file(struct s3_form *form)
{
    const char *filename = form->filename.at;
    struct s3_error error = form->has_file ? malformed("A form can have only one file.") : S3_FINE;

    for (const char *slash; (slash = strpbrk(filename, "/\\")) != NULL;)
        filename = slash + 1;
    for (size_t i = 0; i < form->fields_count && error.code == S3_OK; i++)
        error = expand(form, &form->fields[i].value, filename);
    form->has_file = true;
    form->state = S3_FORM_FILE;
    return error;
}

static struct s3_error read_header(struct s3_form *form, const char *line)
{
    static const char encoding[] = "content-transfer-encoding:";

    if (s3_starts_ignoring_case(line, "content-disposition:")) {
        read_parameter(line, "name=", &form->part.name);
        read_parameter(line, "filename=", &form->filename);
        s3_lowercase(form->part.name.at);
    }
    s3_lowercase(form->line.at);
    if (s3_starts_with(line, encoding) && (strstr(line, "base64") != NULL || strstr(line, "quoted-printable") != NULL))
        return malformed("The parts of a form must not be encoded.");
    if (line[0] != '\0')
        return S3_FINE;
    if (form->part.name.count == 0)
        return malformed("Each part of a form needs a Content-Disposition with a name.");
    s3_text_set(&form->part.value, "");
    form->state = form->has_file ? S3_FORM_IGNORED : S3_FORM_VALUE;
    return strcmp(form->part.name.at, "file") == 0 ? begin_file(form) : S3_FINE;
}

/* The rest of a delimiter's line, or a header. */
static struct s3_error add_to_line(struct s3_form *form, uint8_t byte)
{
    struct s3_text *line = &form->line;
    struct s3_error error = byte != 0 ? count_bytes(form, 1) : malformed(NULL);

    s3_text_add_bytes(line, &byte, 1);
    if (form->state == S3_FORM_DELIMITER && strcmp(line->at, "--") == 0)
        form->state = S3_FORM_CLOSED;
    if (error.code != S3_OK || byte != '\n' || line->count < 2 || line->at[line->count - 2] != '\r')
        return error;
    s3_text_cut(line, line->count - 2);
    if (form->state == S3_FORM_HEADER)
        error = read_header(form, line->at);
    else if (strspn(line->at, " \t") == line->count)
        form->state = S3_FORM_HEADER;
    else
        error = malformed("The content of a part contains the boundary.");
    s3_text_cut(line, 0);
    return error;
}

/* Content ---------------------------------------------------------------------------------------------------------- */

static struct s3_error pass_on(struct s3_form *form, const void *bytes, size_t count, s3_form_take take, void *ctx)
{
    if (form->state == S3_FORM_FILE)
        return take(ctx, bytes, count);
    const struct s3_error error = count_bytes(form, count);

    if (form->state == S3_FORM_VALUE && error.code == S3_OK)
        s3_text_add_bytes(&form->part.value, bytes, count);
    return error;
}

/* How many of these bytes are certainly before the next delimiter. */
static size_t plain_bytes(const struct s3_form *form, const uint8_t *bytes, size_t count)
{
    const size_t delimiter_bytes = strlen(form->delimiter);

    for (const uint8_t *at = bytes; (at = memchr(at, '\r', count - (size_t)(at - bytes))) != NULL; at++) {
        if (count - (size_t)(at - bytes) < delimiter_bytes || memcmp(at, form->delimiter, delimiter_bytes) == 0)
            return (size_t)(at - bytes);
    }
    return count;
}

static struct s3_error end_part(struct s3_form *form)
{
    const struct s3_error error = form->state == S3_FORM_VALUE ? keep_field(form) : S3_FINE;

    s3_text_cut(&form->part.name, 0);
    form->matched = 0;
    form->state = S3_FORM_DELIMITER;
    return error;
}

struct s3_error s3_form_add(struct s3_form *form, const uint8_t **bytes, size_t *count, s3_form_take take, void *ctx)
{
    const bool had_file = form->has_file;
    struct s3_error error = S3_FINE;

    while (*count > 0 && error.code == S3_OK && form->has_file == had_file) {
        size_t used = 1;

        if (form->state == S3_FORM_CLOSED) {
            error = count_bytes(form, 1);
        } else if (form->state == S3_FORM_DELIMITER || form->state == S3_FORM_HEADER) {
            error = add_to_line(form, **bytes);
        } else if (**bytes == (uint8_t)form->delimiter[form->matched]) {
            error = form->delimiter[++form->matched] == '\0' ? end_part(form) : S3_FINE;
        } else if (form->matched > 0) { /* only its first byte is a CR, so no other match has begun */
            error = pass_on(form, form->delimiter, form->matched, take, ctx);
            form->matched = used = 0;
        } else {
            used = plain_bytes(form, *bytes, *count);
            error = pass_on(form, *bytes, used, take, ctx);
        }
        *bytes += used;
        *count -= used;
    }
    return error;
}

size_t s3_form_held_bytes(const struct s3_form *form)
{
    return form->state == S3_FORM_FILE ? form->matched : 0;
}

struct s3_error s3_form_end(const struct s3_form *form)
{
    if (form->state != S3_FORM_CLOSED)
        return malformed("The form ends before its final boundary.");
    return form->has_file ? S3_FINE : s3_error(S3_INVALID_ARGUMENT, "The form lacks the field \"file\".");
}
