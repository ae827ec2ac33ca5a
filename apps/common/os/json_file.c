#include "apps/common/os/json_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

json_t *dfs_json_file_load(const char *path, json_error_t *ret_error)
{
    FILE *file = fopen(path, "re");

    if (file == NULL) {
        if (ret_error != NULL)
            (void)snprintf(ret_error->text, sizeof ret_error->text, "%s", strerror(errno));
        return NULL;
    }
    const int first = getc(file);
    char rest[2];

    /* No JSON text begins with the mark's first byte. */
    if (first != 0xef || fread(rest, 1, sizeof rest, file) != sizeof rest || memcmp(rest, "\xbb\xbf", sizeof rest) != 0)
        (void)ungetc(first, file);
    json_t *json = json_loadf(file, 0, ret_error);

    (void)fclose(file);
    return json;
}
