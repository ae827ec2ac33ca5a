/* checks_say.c - formats a failed check. */
#include "core/meta/admin/checks_inside.h"

#include "core/base/acknowledged.h"
#include "core/wire/service.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static const uint32_t acknowledged_bits[META_CHECK_COUNT] = {
    [META_CHECK_NO_FAILOVER] = DFS_ACKNOWLEDGED_NO_FAILOVER,
    [META_CHECK_NO_BACKUP] = DFS_ACKNOWLEDGED_NO_BACKUP,
    [META_CHECK_OLD_BACKUP] = DFS_ACKNOWLEDGED_OLD_BACKUP,
    [META_CHECK_TRASH_EXPIRED_EARLY] = DFS_ACKNOWLEDGED_TRASH_EXPIRED_EARLY,
};

/* Appends " (disk /srv/disk2 on host2, /dev/sdc)", as far as it is known and fits. */
static void append_disk(const struct meta_saying *saying, const struct meta_node *node, char text[DFS_WORDS_BYTES_MAX])
{
    const size_t count = strlen(text);

    if (node->path[0] == '\0')
        return;
    if (saying->machines->at == NULL)
        meta_machines_init(saying->machines, saying->meta);
    (void)snprintf(text + count, DFS_WORDS_BYTES_MAX - count, " (disk %s on %s%s%s)", node->path,
                   meta_machine_name_of(saying->machines, node), node->device[0] != '\0' ? ", " : "", node->device);
}

/* A text that was cut off may end within a character. */
static const char *whole_characters(char text[DFS_WORDS_BYTES_MAX])
{
    if (strlen(text) == DFS_WORDS_BYTES_MAX - 1)
        text[dfs_printable_bytes(dfs_text_of(text))] = '\0';
    return text;
}

void meta_say(const struct meta_saying *saying, enum meta_check_name check, const struct meta_node *node,
              const char *format, ...)
{
    char subject[DFS_WORDS_BYTES_MAX] = "";
    char words[DFS_WORDS_BYTES_MAX];
    size_t count = 0;
    va_list arguments;

    if (((saying->meta->config.acknowledged_checks & acknowledged_bits[check]) != 0) != saying->wants_acknowledged)
        return;
    /* A label takes a pass over all servers. Later problems are only counted. */
    const bool names_node = node != NULL && (*saying->labels)++ < META_CHECKS_SHOWN_MAX;

    if (names_node)
        count = (size_t)snprintf(words, sizeof words, "%.*s: ", META_LABEL_BYTES,
                                 meta_node_label(saying->meta, node, subject));
    else if (saying->subject != NULL)
        (void)snprintf(subject, sizeof subject, "%s", saying->subject);
    va_start(arguments, format);
    (void)vsnprintf(words + count, sizeof words - count, format, arguments);
    va_end(arguments);
    if (names_node) {
        append_disk(saying, node, subject);
        append_disk(saying, node, words);
    }
    saying->say(saying->ctx, check, node == NULL ? NULL : &node->id, whole_characters(subject),
                whole_characters(words));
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
