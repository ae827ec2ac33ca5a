#include "apps/cli/snapshot/copies.h"

#include "apps/cli/snapshot/store.h"
#include "core/base/mem.h"
#include "core/wire/snapshot.h"

#include <stdio.h>

#define FORMAT 1

static bool is_newer(const struct copy *copy, const struct copy *other)
{
    return dfs_id_equal(&copy->cluster, &other->cluster) && copy->tick > other->tick &&
           copy->created_ms >= other->created_ms;
}

size_t copies_add(struct copies *copies, const struct copy *copy)
{
    size_t index = copies->count++;

    copies->at = dfs_realloc_array(copies->at, copies->count, sizeof *copies->at);
    for (; index > 0 && is_newer(&copies->at[index - 1], copy); index--)
        copies->at[index] = copies->at[index - 1];
    copies->at[index] = *copy;
    return index;
}

void copies_drop(struct copies *copies, size_t index)
{
    memmove(&copies->at[index], &copies->at[index + 1], (--copies->count - index) * sizeof *copies->at);
}

static bool decode_copy(const json_t *object, struct copy *ret_copy)
{
    const char *name = json_string_value(json_object_get(object, "name"));
    const char *cluster = json_string_value(json_object_get(object, "cluster"));

    *ret_copy = (struct copy){.tick = (uint64_t)json_integer_value(json_object_get(object, "tick")),
                              .created_ms = (uint64_t)json_integer_value(json_object_get(object, "created_ms")),
                              .folder = (uint64_t)json_integer_value(json_object_get(object, "folder")),
                              .copied_ms = (uint64_t)json_integer_value(json_object_get(object, "copied_ms"))};
    if (name == NULL || cluster == NULL || dfs_snapshot_name_fault(dfs_text_of(name)) != NULL)
        return false;
    (void)snprintf(ret_copy->name, sizeof ret_copy->name, "%s", name);
    return ret_copy->tick != 0 && ret_copy->copied_ms != 0 && dfs_id_parse(cluster, &ret_copy->cluster);
}

enum dfs_status copies_decode(const json_t *state, const char *directory, struct copies *ret_copies)
{
    const char *source = json_string_value(json_object_get(state, "directory"));
    const json_t *list = json_object_get(state, "copies");
    struct copy copy;

    *ret_copies = (struct copies){.at = NULL};
    if (json_integer_value(json_object_get(state, "dfs_mirror")) != FORMAT || source == NULL || !json_is_array(list))
        return fault_set(DFS_BAD_USAGE, STORE_DAMAGED_WORDS);
    if (strcmp(source, directory) != 0)
        return fault_set(DFS_BAD_USAGE, "the target is a mirror of \"/%s\"; give each directory its own target",
                         source);
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!decode_copy(json_array_get(list, i), &copy))
            return fault_set(DFS_BAD_USAGE, STORE_DAMAGED_WORDS);
        (void)copies_add(ret_copies, &copy);
    }
    return DFS_OK;
}

json_t *copies_encode(const struct copies *copies, const char *directory)
{
    json_t *list = json_array();

    for (size_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->at[i];

        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:o, s:I, s:I, s:I, s:I}", "name", copy->name, "cluster",
                                              cli_json_id(&copy->cluster), "tick", (json_int_t)copy->tick, "created_ms",
                                              (json_int_t)copy->created_ms, "folder", (json_int_t)copy->folder,
                                              "copied_ms", (json_int_t)copy->copied_ms));
    }
    return json_pack("{s:i, s:s, s:o}", "dfs_mirror", FORMAT, "directory", directory, "copies", list);
}

const struct tree_snapshot *copy_original(const struct copy *copy, const struct tree_snapshots *snapshots)
{
    for (size_t i = 0; i < snapshots->count && dfs_id_equal(&copy->cluster, &snapshots->cluster); i++)
        if (snapshots->at[i].tick == copy->tick && snapshots->at[i].created_ms == copy->created_ms &&
            (copy->folder == 0 || snapshots->at[i].folder == copy->folder))
            return &snapshots->at[i];
    return NULL;
}

const struct copy *copies_nearest(const struct copies *copies, const struct tree_snapshots *snapshots, uint64_t tick)
{
    const struct copy *nearest = NULL;
    uint64_t least = UINT64_MAX;

    for (size_t i = copies->count; i-- > 0;) {
        const struct copy *copy = &copies->at[i];
        const uint64_t distance = copy->tick > tick ? copy->tick - tick : tick - copy->tick;

        if (distance < least && copy_original(copy, snapshots) != NULL) {
            nearest = copy;
            least = distance;
        }
    }
    return nearest;
}
