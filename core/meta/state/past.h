/*
 * past.h - the namespace at the tick of a snapshot.
 *
 * At tick T, a name means what its first row that ends after T says, or else what it means now. It exists if that state
 * began by T. A live state began when the name's last row ended, or at its birth if that is later. The birth of a file
 * is its version number, which every link, move and unlink renews. Reservations have no state.
 *
 * The answers are right only for what a snapshot of that tick contains, because nothing else is saved (tree/save.h).
 */
#ifndef DFS_CORE_META_STATE_PAST_H
#define DFS_CORE_META_STATE_PAST_H

#include "core/meta/state/namespace.h"

/* A name at some ticks. It points into the namespace, and is valid until that changes. */
struct meta_past {
    uint64_t parent;
    const char *name;
    size_t name_bytes;
    bool is_folder;
    struct meta_meaning meaning;
    const struct meta_row *row;   /* NULL: it is the live state */
    const struct meta_path *path; /* of the live state; NULL: the root */
};

/* The name in the form of rows.h, in the caller's buffer. */
struct meta_slot meta_past_slot(const struct meta_past *past, char key[DFS_PATH_BYTES_MAX + 1]);
/* Of a file. NULL: it is missing, which only a damaged journal can cause. */
struct meta_version *meta_past_version(const struct meta_namespace *ns, const struct meta_past *past);
struct meta_attributes meta_past_attributes(const struct meta_namespace *ns, const struct meta_past *past);
/* Whether it is a directory that existed only because it was not empty. */
bool meta_past_is_implied(const struct meta_namespace *ns, const struct meta_past *past);
/* How many names the file had. */
uint32_t meta_past_names(const struct meta_namespace *ns, const struct meta_past *past);

struct meta_past meta_past_of_row(const struct meta_row *row);

/* These return false if there is no such state. */

/* What listings show now under a name; NULL is the root. */
bool meta_past_live(const struct meta_namespace *ns, const struct meta_path *path, struct meta_past *ret_past);
bool meta_past_find(const struct meta_namespace *ns, uint64_t tick, uint64_t parent, bool is_folder, const char *name,
                    size_t name_bytes, struct meta_past *ret_past);
/* A directory, under the name that it had. */
bool meta_past_folder(const struct meta_namespace *ns, uint64_t tick, uint64_t number, struct meta_past *ret_past);
/* The first name in the slot's directory whose key is greater than the slot's, or with `or_equal` not less. Takes time
 * in proportion to the names in between that did not exist at that tick. */
bool meta_past_next(const struct meta_namespace *ns, uint64_t tick, struct meta_slot after, bool or_equal,
                    struct meta_past *ret_past);

/* A path in a snapshot, together with the present path of its directory. */
#define META_PAST_PATH_BYTES (2 * DFS_PATH_BYTES_MAX + 2)

/* Writes the path by which scopes know a directory of a snapshot: the present one of the snapshot's directory, followed
 * by what led from there to `folder`. false: the snapshot does not contain it. */
bool meta_past_path(const struct meta_namespace *ns, const struct meta_snapshot *snapshot, uint64_t folder,
                    char ret_path[META_PAST_PATH_BYTES], size_t *ret_bytes);

/* Whether a snapshot contains this state, given that the directories above it were saved first. */
bool meta_past_is_needed(const struct meta_namespace *ns, const struct meta_past *past);

/* Whether a snapshot contains this version under a name that `accepts`; NULL accepts any. Of snapshots that have it
 * under the same path, it may be asked about only one. */
typedef bool meta_past_filter(const void *ctx, const struct meta_snapshot *snapshot, const struct meta_past *name);
bool meta_past_has_version(const struct meta_namespace *ns, const struct meta_version *version,
                           meta_past_filter *accepts, const void *ctx);

#endif
