#include "apps/control/obstacles.h"

#include "apps/common/daemon/orders.h"

#include <string.h>
#include <utime.h>

#define OWN_FILE "meta.json" DFS_ORDER_OBSTACLE
#define WITNESS_FILE "meta.json" DFS_ORDER_WITNESS

static void put(const char *directory, const char *file, const char *words)
{
    struct dfs_why why;

    if (control_write_text(directory, file, words, &why) == DFS_OK)
        (void)utime(control_path(directory, file).text, NULL);
}

void obstacles_report_own(const char *directory, const char *words)
{
    if (words[0] != '\0')
        put(directory, OWN_FILE, words);
    else
        control_remove(directory, OWN_FILE);
}

void obstacles_report_witness(const char *directory, const char *name, const char *words)
{
    const struct dfs_obstacle obstacle = dfs_obstacle_make(DFS_OBSTACLE_WITNESS, "the witness %s: %s", name, words);
    json_t *old = control_read_text(control_path(directory, WITNESS_FILE).text);

    if (words[0] != '\0')
        put(directory, WITNESS_FILE, obstacle.words);
    else if (old != NULL && strncmp(json_string_value(old), obstacle.words, strlen(obstacle.words)) == 0)
        control_remove(directory, WITNESS_FILE); /* it was about this witness */
    json_decref(old);
}
