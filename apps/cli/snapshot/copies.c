#include "apps/cli/snapshot/copies.h"

#include "apps/cli/snapshot/earlier.h"
#include "core/base/mem.h"
#include "core/wire/snapshot.h"

#include <stdio.h>

#define FORMAT 1

static bool is_newer(const struct copy *copy, const struct copy *other)
{
    if (!dfs_id_equal(&copy->cluster, &other->cluster))
        return other->is_incomplete && copy->copied_ms > other->copied_ms;
    return copy->tick > other->tick && copy->created_ms >= other->created_ms;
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

static const char *const list_keys[] = {"copies", "incomplete"};

static bool decode_copy(json_t *object, bool is_incomplete, struct copies *copies)
{
    struct copy copy = {.is_incomplete = is_incomplete,
                        .is_confirmed = json_is_true(json_object_get(object, "confirmed")),
                        .is_loaded = true};
    const char *name;
    const char *cluster;

    if (json_unpack(object, "{s:s, s:s, s:I, s:I, s:I, s:I}", "name", &name, "cluster", &cluster, "tick", &copy.tick,
                    "created_ms", &copy.created_ms, "folder", &copy.folder, "copied_ms", &copy.copied_ms) != 0 ||
        dfs_snapshot_name_fault(dfs_text_of(name)) != NULL || !dfs_id_parse(cluster, &copy.cluster))
        return false;
    (void)snprintf(copy.name, sizeof copy.name, "%s", name);
    (void)copies_add(copies, &copy);
    return copy.tick != 0 && copy.copied_ms != 0;
}

bool copies_decode(const json_t *state, struct copies *copies)
{
    const char *tree = json_string_value(json_object_get(state, "tree"));
    bool is_good = json_integer_value(json_object_get(state, "dfs_mirror")) == FORMAT &&
                   json_is_string(json_object_get(state, "directory")) &&
                   json_is_array(json_object_get(state, "copies"));

    *copies = (struct copies){copies->at, .working = (uint64_t)json_integer_value(json_object_get(state, "working")),
                              .is_mixed = json_is_true(json_object_get(state, "mixed")),
                              .lacks_origins = json_is_true(json_object_get(state, "lacks_origins"))};
    for (size_t list = 0; list < 2; list++)
        for (size_t i = 0; is_good && i < json_array_size(json_object_get(state, list_keys[list])); i++)
            is_good = decode_copy(json_array_get(json_object_get(state, list_keys[list]), i), list == 1, copies);
    copies->count *= is_good;
    (void)snprintf(copies->tree, sizeof copies->tree, "%s", tree != NULL ? tree : "");
    earlier_complete_copies(copies, state);
    return is_good;
}

json_t *copies_encode(const struct copies *copies, const char *directory)
{
    json_t *state =
        json_pack("{s:i, s:s, s:[], s:[], s:s, s:I, s:b, s:b}", "dfs_mirror", FORMAT, "directory", directory,
                  list_keys[0], list_keys[1], "tree", copies->tree, "working", (json_int_t)copies->working, "mixed",
                  copies->is_mixed, "lacks_origins", copies->lacks_origins);

    for (size_t i = 0; i < copies->count; i++) {
        const struct copy *copy = &copies->at[i];

        (void)json_array_append_new(json_object_get(state, list_keys[copy->is_incomplete]),
                                    json_pack("{s:s, s:o, s:I, s:I, s:I, s:I, s:b}", "name", copy->name, "cluster",
                                              cli_json_id(&copy->cluster), "tick", (json_int_t)copy->tick, "created_ms",
                                              (json_int_t)copy->created_ms, "folder", (json_int_t)copy->folder,
                                              "copied_ms", (json_int_t)copy->copied_ms, "confirmed",
                                              copy->is_confirmed));
    }
    return state;
}

const struct copy *copies_named(const struct copies *copies, const char *name)
{
    for (size_t i = 0; i < copies->count; i++)
        if (strcmp(copies->at[i].name, name) == 0)
            return &copies->at[i];
    return NULL;
}

const struct copy *copies_of(const struct copies *copies, const struct tree_snapshots *snapshots,
                             const struct tree_snapshot *snapshot)
{
    for (size_t i = 0; i < copies->count; i++)
        if (copies->at[i].tick == snapshot->tick && copies->at[i].created_ms == snapshot->created_ms &&
            dfs_id_equal(&copies->at[i].cluster, &snapshots->cluster))
            return &copies->at[i];
    return NULL;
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

        if (distance < least && !copy->is_incomplete && copy_original(copy, snapshots) != NULL) {
            nearest = copy;
            least = distance;
        }
    }
    return nearest;
}
