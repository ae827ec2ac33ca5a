/* checks_say.c - formats a failed check. */
#include "core/meta/admin/checks_inside.h"

#include <stdarg.h>
#include <stdio.h>

void meta_say(const struct meta_saying *saying, enum meta_check_name check, const struct meta_node *node,
              const char *format, ...)
{
    char words[DFS_WORDS_BYTES_MAX];
    size_t count = 0;
    va_list arguments;

    /* A label takes a pass over all servers. Later problems are only counted. */
    if (node != NULL && (*saying->labels)++ < META_CHECKS_SHOWN_MAX) {
        char label[META_LABEL_BYTES];

        count = (size_t)snprintf(words, sizeof words, "%s: ", meta_node_label(saying->meta, node, label));
    }
    va_start(arguments, format);
    (void)vsnprintf(words + count, sizeof words - count, format, arguments);
    va_end(arguments);
    saying->say(saying->ctx, check, node == NULL ? NULL : &node->id, words);
}

void meta_check_certificate(const struct meta_saying *saying, const struct meta_node *node, const char *whose,
                            uint64_t end_s)
{
    const uint64_t wall_s = saying->meta->wall / DFS_SECONDS;

    if (end_s == 0 || end_s > wall_s + META_CERTIFICATE_LEFT_S)
        return;
    if (end_s <= wall_s)
        meta_say(saying, META_CHECK_CERTIFICATE_ENDS, node,
                 "%sthis server cannot reconnect because its certificate has expired", whose);
    else
        meta_say(saying, META_CHECK_CERTIFICATE_ENDS, node, "%sits certificate expires in %llu days", whose,
                 (unsigned long long)((end_s - wall_s) / (24 * 3600)));
}
