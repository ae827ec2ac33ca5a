/* checks_say.c - formats a failed check. */
#include "core/meta/admin/checks_inside.h"

#include "core/base/acknowledged.h"

#include <stdarg.h>
#include <stdio.h>

static const uint32_t acknowledged_bits[META_CHECK_COUNT] = {
    [META_CHECK_NO_FAILOVER] = DFS_ACKNOWLEDGED_NO_FAILOVER,
    [META_CHECK_NO_BACKUP] = DFS_ACKNOWLEDGED_NO_BACKUP,
    [META_CHECK_OLD_BACKUP] = DFS_ACKNOWLEDGED_OLD_BACKUP,
    [META_CHECK_TRASH_EXPIRED_EARLY] = DFS_ACKNOWLEDGED_TRASH_EXPIRED_EARLY,
};

void meta_say(const struct meta_saying *saying, enum meta_check_name check, const struct meta_node *node,
              const char *format, ...)
{
    char words[DFS_WORDS_BYTES_MAX];
    size_t count = 0;
    va_list arguments;

    if (((saying->meta->config.acknowledged_checks & acknowledged_bits[check]) != 0) != saying->wants_acknowledged)
        return;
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
